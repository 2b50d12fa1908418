using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Stj = System.Text.Json.Serialization;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Members that no attribute marks as data. Each must behave the same in ordinary JSON and in an exact copy.</summary>
[Trait("Tier", "quick")]
public sealed class UnmarkedMemberTests : StoredStateTests
{
    private static int configuredRate;

    internal interface IRule;

    [Fact]
    public Task The_private_fields_of_a_generated_class_and_its_base_are_stored()
    {
        var account = new Account();
        account.Raise("opened");
        account.Grant(70);
        return CheckAsync(account, static read => Assert.Equal((1, 70), (read.CountPending(), read.Limit)));
    }

    [Fact]
    public async Task A_flag_is_stored_whichever_methods_use_it()
    {
        var (coupon, marked) = (new Coupon(), new MarkedCoupon());
        Assert.True(coupon.TryUse() && marked.TryUse());
        await CheckAsync(coupon, static read => Assert.False(read.TryUse()));
        await CheckAsync(marked, static read => Assert.False(read.TryUse()));
    }

    [Fact]
    public async Task A_private_generator_or_a_replaced_delegate_is_refused()
    {
        await RequireRefusalAsync(new Dice().Roll(), "State.random");
        var pricing = new Pricing();
        await CheckAsync(pricing, static read => Assert.Equal(1, read.Price()));
        pricing.Use(static () => 2);
        await RequireRefusalAsync(pricing, "State.rule");
    }

    [Fact]
    public Task A_one_time_setup_with_an_ignored_flag_runs_again_after_a_read()
    {
        var watched = new Watched();
        watched.Add();
        return CheckAsync(watched, static read => Assert.Equal(2, read.Add()));
    }

    [Fact]
    public Task An_ignored_index_is_rebuilt_after_a_read()
    {
        var indexed = new Indexed { Items = [1] };
        Assert.True(indexed.Has(1));
        return CheckAsync(indexed, static read => Assert.True(read.Has(1)));
    }

    [Fact]
    public Task An_ignored_computed_property_does_not_hide_its_fields()
    {
        var stock = new Stock();
        stock.Add(4);
        return CheckAsync(stock, static read => Assert.Equal((4, 3), (read.OnHand, read.Available)));
    }

    [Fact]
    public async Task A_disposable_object_keeps_its_data()
    {
        var customer = new Customer { Cart = { Items = 3 } };
        customer.Saved().Items = 4;
        await CheckAsync(customer, static read => Assert.Equal((3, 4), (read.Cart.Items, read.Saved().Items)));
    }

    [Fact]
    public Task A_strategy_that_cannot_be_stored_is_refused()
    {
        var customer = new Customer();
        customer.Use(new Rule(static () => 1));
        return RequireRefusalAsync(customer, "State.rule");
    }

    [Fact]
    public async Task A_constructor_that_adopts_its_arguments_gets_none_that_are_in_use()
    {
        var order = new Order([new()]);
        await CheckAsync(order, static read => Assert.Same(read, read.Lines[0].Parent));
        Assert.Same(order, order.Lines[0].Parent);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_property_without_a_setter_keeps_its_stored_value(int bytes)
    {
        configuredRate = 1;
        await RoundTripAsync(Json, new Positional<Plan, Memory<byte>>(new(), new byte[bytes]));
        await StoreAsync((await StoredAsync()).Replace("current", "earlier", StringComparison.Ordinal));
        configuredRate = 2;
        var read = await ReadAsync<Positional<Plan, Memory<byte>>>(Json);
        Assert.Equal((1, "earlier"), (read.A.Rate, read.A.Edition));
    }

    [Fact]
    public Task A_property_that_is_ignored_only_while_it_is_null_is_stored() =>
        CheckAsync(new Remark().Say("hello"), static read => Assert.Equal("hello", read.Text));

    [Fact]
    public Task A_collection_with_its_own_equality_keeps_its_private_values() =>
        CheckAsync(new Tray { 1 }.Seal(), static read => Assert.True(read.IsSealed() && read.Single() == 1));

    [Fact]
    public async Task A_value_that_resembles_a_service_is_not_lost()
    {
        var context = new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.None);
        await RequireRefusalAsync(new Traced().Under(context), "State.parent");

        var silo = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault().Services.AddTransient<Basket>());
        var customer = new Customer();
        Assert.Equal(0, (await RoundTripAsync(silo, customer)).Saved().Items);
        customer.Saved().Items = 4;
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(silo, customer));
        Assert.Contains("State.saved", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task An_inline_array_is_refused_although_only_its_first_element_is_a_field()
    {
        var digits = default(InlineArray3<int>);
        digits[2] = 7;
        return RequireRefusalAsync(new Positional<int, InlineArray3<int>>(1, digits), "State.B");
    }

    private async Task CheckAsync<T>(T state, Action<T> check)
    {
        check(await RoundTripAsync(Binary, state));
        check(await RoundTripAsync(Json, state));
        check((await RoundTripAsync(Json, new Positional<T, Memory<byte>>(state, new byte[1]))).A);
        Assert.Contains("/*exact3", await StoredAsync(), StringComparison.Ordinal);
    }

    private async Task RequireRefusalAsync<T>(T state, string member)
    {
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(Json, state));
        Assert.Contains(member, refusal.Message, StringComparison.Ordinal);
    }

    internal class Coupon
    {
        private bool used;

        public string Code { get; set; } = "";

        public bool TryUse()
        {
            if (used)
            {
                return false;
            }

            used = true;
            return true;
        }
    }

    [GenerateSerializer]
    internal sealed class MarkedCoupon : Coupon
    {
        [Id(0)]
        public int Percent { get; set; }
    }

    internal sealed class Dice
    {
        private readonly Random random = new(7);

        public int Last { get; set; }

        public Dice Roll()
        {
            Last = random.Next();
            return this;
        }
    }

    internal sealed class Pricing
    {
        private Func<int> rule = static () => 1;

        public int Price() => rule();

        public void Use(Func<int> chosen) => rule = chosen;
    }

    internal abstract class AggregateRoot
    {
        private readonly List<string> pending = [];

        public void Raise(string change) => pending.Add(change);

        public int CountPending() => pending.Count;
    }

#pragma warning disable ORLEANS0004 // Limit has no [Id] on purpose.
    [GenerateSerializer]
#pragma warning restore ORLEANS0004
    internal sealed class Account : AggregateRoot
    {
        [Id(0)]
        public int Balance { get; set; }

        public int Limit { get; private set; }

        public void Grant(int limit) => Limit = limit;
    }

    internal sealed class Watched
    {
        [JsonIgnore]
        private bool isSubscribed;

        public ObservableCollection<int> Items { get; set; } = [];

        public int Changes { get; set; }

        public int Add()
        {
            if (!isSubscribed)
            {
                Items.CollectionChanged += (_, _) => Changes++;
                isSubscribed = true;
            }

            Items.Add(1);
            return Changes;
        }
    }

    internal sealed class Indexed
    {
        [JsonIgnore]
        private readonly HashSet<int> index = [];

        [JsonIgnore]
        private int indexed;

        public List<int> Items { get; set; } = [];

        public bool Has(int item)
        {
            while (indexed < Items.Count)
            {
                index.Add(Items[indexed++]);
            }

            return index.Contains(item);
        }
    }

    internal sealed class Stock
    {
        private int onHand;
        private int reserved;

        public int OnHand => onHand;

        [JsonIgnore]
        public int Available => onHand - reserved;

        public void Add(int count)
        {
            onHand += count;
            reserved++;
        }
    }

    internal sealed class Customer
    {
        private readonly Basket saved = new();
        private IRule? rule;

        public Basket Cart { get; } = new();

        public IRule? Rule => rule;

        public Basket Saved() => saved;

        public void Use(IRule chosen) => rule = chosen;
    }

    internal sealed class Rule(Func<int> discount) : IRule
    {
        public int Apply() => discount();
    }

    internal sealed class Basket : IDisposable
    {
        public int Items { get; set; }

        public void Dispose() => Items = 0;
    }

    internal sealed class Order
    {
        public Order(List<Line> lines)
        {
            Lines = lines;
            lines.ForEach(line => line.Parent = this);
        }

        public List<Line> Lines { get; }

        public List<string> Tags { get; } = [];

        public string? Note { get; set => field = value?.Trim(); }
    }

    internal sealed class Line
    {
        [JsonIgnore]
        public Order? Parent { get; set; }
    }

    internal sealed class Remark
    {
        [Stj.JsonIgnore(Condition = Stj.JsonIgnoreCondition.WhenWritingNull)]
        public string? Text { get; private set; }

        public Remark Say(string text)
        {
            Text = text;
            return this;
        }
    }

    internal sealed class Tray : Collection<int>
    {
        private bool isSealed;

        public bool IsSealed() => isSealed;

        public Tray Seal()
        {
            isSealed = true;
            return this;
        }

        public override bool Equals(object? obj) => obj is Tray other && this.SequenceEqual(other);

        public override int GetHashCode() => Count;
    }

    internal sealed class Traced
    {
        private ActivityContext parent;

        public ActivityContext Parent() => parent;

        public Traced Under(ActivityContext context)
        {
            parent = context;
            return this;
        }
    }

    internal sealed class Plan
    {
        public int Rate { get; } = configuredRate;

        public string Edition { get; } = "current";
    }
}

using System.Collections.ObjectModel;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Members that no attribute marks as data. Each must behave the same in ordinary JSON and in an exact copy.</summary>
[Trait("Tier", "quick")]
public sealed class UnmarkedMemberTests : StoredStateTests
{
    private static int configuredRate;

    internal interface IRule;

    [Fact]
    public async Task The_private_fields_of_a_generated_class_and_its_base_are_not_stored()
    {
        var account = new Account();
        account.Raise("secret");
        await CheckAsync(account, static read => Assert.Equal(0, read.CountPending()));
        Assert.DoesNotContain("secret", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public Task A_one_time_setup_runs_again_after_a_read()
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
    public Task A_disposable_object_keeps_its_data() =>
        CheckAsync(new Customer { Cart = { Items = 3 } }, static read => Assert.Equal(3, read.Cart.Items));

    [Fact]
    public Task A_strategy_that_cannot_be_stored_does_not_fail_the_write()
    {
        var customer = new Customer();
        customer.Use(new Rule(static () => 1));
        return CheckAsync(customer, static read => Assert.Null(read.Rule));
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
    public async Task A_computed_initial_value_is_kept_and_a_literal_follows_the_code(int bytes)
    {
        configuredRate = 1;
        await RoundTripAsync(Json, new Positional<Plan, Memory<byte>>(new(), new byte[bytes]));
        await StoreAsync((await StoredAsync()).Replace("current", "earlier", StringComparison.Ordinal));
        configuredRate = 2;
        var read = await ReadAsync<Positional<Plan, Memory<byte>>>(Json);
        Assert.Equal((1, "current"), (read.A.Rate, read.A.Edition));
    }

    private async Task CheckAsync<T>(T state, Action<T> check)
    {
        check(await RoundTripAsync(Json, state));
        check((await RoundTripAsync(Json, new Positional<T, Memory<byte>>(state, new byte[1]))).A);
        Assert.Contains("/*exact3", await StoredAsync(), StringComparison.Ordinal);
    }

    internal abstract class AggregateRoot
    {
        private readonly List<string> pending = [];

        public void Raise(string change) => pending.Add(change);

        public int CountPending() => pending.Count;
    }

    [GenerateSerializer]
    internal sealed class Account : AggregateRoot
    {
        [Id(0)]
        public int Balance { get; set; }
    }

    internal sealed class Watched
    {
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
        private IRule? rule;

        public Basket Cart { get; } = new();

        public IRule? Rule => rule;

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

    internal sealed class Plan
    {
        public int Rate { get; } = configuredRate;

        public string Edition { get; } = "current";
    }
}

using System.CodeDom.Compiler;
using System.Collections.Frozen;
using System.Linq.Expressions;
using System.Text.RegularExpressions;
using MultiDc.OrleansProviders.Queries.Fingerprints;
using MultiDc.OrleansProviders.Tests.Deployments;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "quick")]
public sealed partial class FingerprintTests
{
    private static readonly Dictionary<string, int> Rates = new() { ["eu"] = 19 };
    private static readonly Lazy<int> Fee = new(static () => 5);

    private static string region = "eu";

    [Fact]
    public void Code_that_the_selector_reaches_in_any_way_counts()
    {
        Expression<Func<Cart, int>> expression = cart => cart.Lines.Count;
        string[] all =
        [
            Of<Cart>(static cart => cart.Lines.Sum(static line => line.Price)),
            Of<Cart>(static cart => cart.Lines.Sum(static line => line.Price + 1)),
            Of<DearCart>(static cart => cart.Lines.Sum(static line => line.Price)),
            Of<Cart>(static cart => Twice(cart).Sum()),
            Of<Cart>(static cart => Thrice(cart).Sum()),
            Of<Paid<Card>>(static paid => paid.Payment.Cost),
            Of<Paid<Cash>>(static paid => paid.Payment.Cost),
            Of<Cart>(static cart => cart.ToString().Length),
            Of<DearCart>(static cart => cart.ToString().Length),
            Of<Cart>(static _ => Fee.Value),
            Of(expression.Compile()),
            Of(Matching(new("a"))),
            Of(Matching(new("b"))),
            Of(Applying(static number => number + 1)),
            Of(Applying(static number => number + 2)),
            Of<Person>(static person => person.Age),
            Of<Adult>(static person => person.Age),
        ];
        Assert.Equal(all, all.Distinct());

        static Func<Cart, int> Matching(Regex pattern) => cart => pattern.Count(cart.Name);

        static Func<Cart, int> Applying(Func<int, int> function) => cart => function(cart.Lines.Count);
    }

    [Fact]
    public void The_values_of_static_fields_count()
    {
        var first = Of<Cart>(Rate);
        Assert.Equal(first, Of<Cart>(Rate));
        Rates["us"] = 7;
        var second = Of<Cart>(Rate);
        region = "us";
        Assert.Equal(3, new[] { first, second, Of<Cart>(Rate) }.Distinct().Count());

        static int Rate(Cart cart) => Rates[region] * cart.Lines.Count;
    }

    [Fact]
    public void Names_of_code_other_members_and_earlier_calls_do_not_count()
    {
        Assert.Equal(Of<Person>(static one => one.Age), Of<NamedPerson>(static other => other.Age));

        var calls = 0;
        Func<Cart, int> counting = cart => ++calls + cart.Lines.Sum(static line => line.Price);
        var before = Of(counting);
        counting(new("a", []));
        Assert.Equal(before, Of(counting));
    }

    [Fact]
    public void The_name_of_an_enum_counts_because_its_stored_values_are_translated_by_it() => Assert.NotEqual(
        Of<Coded<Before.Status>>(static one => (int)one.Code), Of<Coded<After.Status>>(static one => (int)one.Code));

    [Fact]
    public void A_member_that_can_take_or_hide_the_stored_value_of_a_selected_one_counts() => RequireDistinct(
        Of<Account>(static one => one.Read()),
        Of<AccountWithNamesake>(static one => one.Read()),
        Of<AccountWithStoredName>(static one => one.Read()),
        Of<AccountWithIgnoredView>(static one => one.Read()),
        Of<AccountWithExtensionData>(static one => one.Read()));

    [Fact]
    public void The_name_of_a_type_that_the_selector_tests_for_counts() => RequireDistinct(
        Of<Coded<object>>(static one => one.Code is Cat ? 1 : 0),
        Of<Coded<object>>(static one => one.Code is Dog ? 1 : 0),
        Of<Coded<Pet>>(static one => one.Code is Cat ? 1 : 0),
        Of<Coded<Pet>>(static one => one.Code is Dog ? 1 : 0),
        Of<Coded<object[]>>(static one => one.Code.OfType<Cat>().Count()),
        Of<Coded<object[]>>(static one => one.Code.OfType<Dog>().Count()));

    [Fact]
    public void Generated_and_file_local_code_counts() => RequireDistinct(
        Of<Cart>(static cart => LetterA().Count(cart.Name)),
        Of<Cart>(static cart => LetterB().Count(cart.Name)),
        Of<Cart>(static cart => AnyB().Count(cart.Name)),
        Of<Cart>(static _ => Limits.Low),
        Of<Cart>(static _ => Limits.High),
        Of<Cart>(static _ => Few<int>.Count),
        Of<Cart>(static _ => Many<int>.Count),
        Of<Cart>(static cart => ((ReadOnlySpan<int>)[1, 2, 3])[cart.Lines.Count]),
        Of<Cart>(static cart => ((ReadOnlySpan<int>)[1, 2, 4])[cart.Lines.Count]),
        Of<Cart>(static cart => ((HashSet<string>)[with(StringComparer.Ordinal), "a"]).Contains(cart.Name) ? 1 : 0),
        Of<Cart>(static cart => ((HashSet<string>)[with(StringComparer.OrdinalIgnoreCase), "a"]).Contains(cart.Name) ? 1 : 0),
        Of<Cart>(static cart => cart.Name.Doubled),
        Of<Cart>(static cart => cart.Name.Tripled));

    [Fact]
    public void The_comparer_of_a_table_counts()
    {
        RequireDistinct(
            Of(Within(new HashSet<string> { "a" })),
            Of(Within(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" })),
            Of(Within(new HashSet<string>(StringComparer.InvariantCultureIgnoreCase) { "a" })));

        static Func<Cart, int> Within(HashSet<string> names) => cart => names.Contains(cart.Name) ? 1 : 0;
    }

    [Fact]
    public void What_changes_with_the_SDK_or_the_runtime_does_not_count()
    {
        Assert.Equal(Of<GeneratedByOldSdk>(static one => one.Age), Of<GeneratedByNewSdk>(static one => one.Age));

        var set = FrozenSet.Create("a", "b");
        var table = new Dictionary<string, int> { ["a"] = 1 };
        Func<Cart, int> select = cart => set.Contains(cart.Name) ? table[cart.Name] : 0;
        var description = string.Join('\n', new SelectorSlice(ThisAssembly()).Describe(typeof(Cart), select, []));
        Assert.DoesNotContain(set.GetType().Name, description);
        Assert.DoesNotContain(table.Comparer.GetType().Name, description);
    }

    [Fact]
    public void The_code_of_a_grain_does_not_count_for_a_reference_to_it()
    {
        Func<Coded<IPurchaseGrain>, int> select = static one => one.Code.GetPrimaryKeyString().Length;
        var description = new SelectorSlice(ThisAssembly()).Describe(typeof(Coded<IPurchaseGrain>), select, []);
        Assert.DoesNotContain(description, static line => line.Contains(nameof(PurchaseGrain), StringComparison.Ordinal));
    }

    [Fact]
    public void An_assembly_of_the_application_may_be_named_like_one_of_the_platform()
    {
        Assert.True(ThisAssembly().Has(StateVersion.First("Orleans.ShoppingCart", new(1)).State));
        Assert.All(
            [typeof(GrainId), typeof(Enumerable), typeof(ServiceCollection), typeof(JsonConvert), typeof(IGrainQueries)],
            static type => Assert.False(ThisAssembly().Has(type)));
    }

    [Fact]
    public void A_clock_is_found_behind_an_interface() =>
        Assert.Equal("DateTime.UtcNow", Whole<Coded<IExpiring>>(static one => one.Code.DaysLeft).VaryingCall);

    [Fact]
    public void An_id_that_is_created_only_if_none_is_stored_is_left_to_the_comparison_of_two_reads() =>
        Assert.True(Whole<Ticket>(static one => one.Id.Length) is { VaryingCall: null, MayVary: true });

    [Fact]
    public void The_body_of_every_method_that_this_compiler_has_emitted_can_be_read()
    {
        var methods = new[] { typeof(IGrainQueries), typeof(Enumerable), typeof(Regex) }.SelectMany(static one => one.Assembly.GetTypes())
            .SelectMany(static type => type.GetMethods(ApplicationCode.Declared)).Where(static one => one.GetMethodBody() is not null);
        Assert.All(methods, static method =>
        {
            var body = Instruction.ListOf(method);
            Assert.Contains(body[^1].Code.FlowControl.ToString(), (string[])["Return", "Throw", "Branch"]);
            Assert.DoesNotContain(body, static one => one.Literal == "unavailable" && one.Code.Name != "ldstr");
        });
    }

    private static ApplicationCode ThisAssembly() => new([typeof(FingerprintTests).Assembly], []);

    private static IndexFingerprint Whole<TState>(Func<TState, int> select)
    {
        var fingerprint = IndexFingerprint.Of(ThisAssembly(), typeof(TState), select);
        Assert.Null(fingerprint.Failure);
        return fingerprint;
    }

    private static string Of<TState>(Func<TState, int> select) => Whole(select).Value;

    private static void RequireDistinct(params string[] all) =>
        Assert.Equal(Enumerable.Range(0, all.Length), all.Select(one => Array.IndexOf(all, one)));

    [GeneratedRegex("a")]
    private static partial Regex LetterA();

    [GeneratedRegex("b")]
    private static partial Regex LetterB();

    [GeneratedRegex("b", RegexOptions.IgnoreCase)]
    private static partial Regex AnyB();

    private static IEnumerable<int> Twice(Cart cart)
    {
        yield return 2 * cart.Lines.Count;
    }

    private static IEnumerable<int> Thrice(Cart cart)
    {
        yield return 3 * cart.Lines.Count;
    }

    internal sealed record Line(int Net)
    {
        public int Price => Net;
    }

    internal sealed record DearLine(int Net)
    {
        public int Price => 2 * Net;
    }

    internal sealed record Cart(string Name, List<Line> Lines);

    internal sealed record DearCart(string Name, List<DearLine> Lines);

    internal sealed record Person(int Age = 0);

    internal sealed record Adult(int Age = 18);

    internal sealed record NamedPerson(int Age = 0, string Name = "");

    internal sealed record Paid<T>(Payment<T> Payment);

    internal abstract class Payment<T>
    {
        public abstract int Cost { get; }
    }

    internal sealed class Card : Payment<Card>
    {
        public override int Cost => 1;
    }

    internal sealed class Cash : Payment<Cash>
    {
        public override int Cost => 0;
    }

    internal sealed class Coded<T>
    {
        public T Code { get; set; } = default!;
    }

    internal static class Before
    {
        public enum Status { Open, Paid }
    }

    internal static class After
    {
        public enum Status { Open, Paid }
    }

    internal sealed class Account
    {
        private readonly int total = 1;

        public int Read() => total;
    }

    internal sealed class AccountWithNamesake
    {
        private readonly int total = 1;

        public int Total { get; set; }

        public int Read() => total;
    }

    internal sealed class AccountWithStoredName
    {
        private readonly int total = 1;

        [JsonProperty("_total")]
        public int Former { get; set; }

        public int Read() => total;
    }

    internal sealed class AccountWithIgnoredView
    {
        private readonly int total = 1;

        [JsonIgnore]
        public int Total => total;

        public int Read() => total;
    }

    internal sealed class AccountWithExtensionData
    {
        private readonly int total = 1;

        [JsonExtensionData]
        public Dictionary<string, object>? Rest { get; set; }

        public int Read() => total;
    }

    internal sealed class Cat;

    internal sealed class Dog;

    internal union Pet(Cat, Dog);

    internal static class Few<T>
    {
        public static readonly int Count = 1;
    }

    internal static class Many<T>
    {
        public static readonly int Count = 100;
    }

    [GeneratedCode("generator", "10.0")]
    internal sealed class GeneratedByOldSdk
    {
        public int Age { get; set; }
    }

    [GeneratedCode("generator", "11.0")]
    internal sealed class GeneratedByNewSdk
    {
        public int Age { get; set; }

        public required string Name { get; set; }
    }

    internal interface IExpiring
    {
        int DaysLeft { get; }
    }

    internal sealed record Trial(DateTime End) : IExpiring
    {
        int IExpiring.DaysLeft => (End - DateTime.UtcNow).Days;
    }

    internal sealed class Ticket
    {
        public string Id { get => field ??= $"{Guid.NewGuid()}"; set; }
    }
}

file static class Limits
{
    public static readonly int Low = 1;
    public static readonly int High = 100;

    extension(string text)
    {
        public int Doubled => 2 * text.Length;

        public int Tripled => 3 * text.Length;
    }
}

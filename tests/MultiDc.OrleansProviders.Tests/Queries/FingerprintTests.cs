using System.Linq.Expressions;
using System.Text.RegularExpressions;
using MultiDc.OrleansProviders.Queries.Fingerprints;

namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class FingerprintTests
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

    private static string Of<TState>(Func<TState, int> select) =>
        IndexFingerprint.Of(new([typeof(FingerprintTests).Assembly], []), typeof(TState), select).Value;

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
}

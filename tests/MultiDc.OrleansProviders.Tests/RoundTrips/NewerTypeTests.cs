using System.Globalization;
using System.Numerics;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>The numbers of .NET 11, and unions. <c>MultiDc.StateCorpus</c> checks that their cases are permitted.</summary>
[Trait("Tier", "quick")]
public sealed class NewerTypeTests : StoredStateTests
{
    internal union Choice(int, string, Chirp);

    [Fact]
    public async Task A_union_keeps_each_of_its_cases()
    {
        foreach (var silo in new[] { Json, Binary, Lenient })
        {
            var read = await RoundTripAsync<List<Choice>>(silo, [1, "a", new Chirp("hello"), default]);
            Assert.Equal<object?>([1, "a", null], [read[0].Value, read[1].Value, read[3].Value]);
            Assert.Equal("hello", Assert.IsType<Chirp>(read[2].Value).Text);
        }
    }

    [Fact]
    public async Task A_number_is_stored_as_text_and_not_by_its_private_fields()
    {
        var price = Decimal128.Parse("1.50", CultureInfo.InvariantCulture);
        Assert.Equal(new(price, (BFloat16)2.5f), await RoundTripAsync(Json, new Positional<Decimal128, BFloat16>(price, (BFloat16)2.5f)));
        Assert.Contains("\"A\":\"1.50\",\"B\":\"2.5\"", await StoredAsync(), StringComparison.Ordinal);
    }
}

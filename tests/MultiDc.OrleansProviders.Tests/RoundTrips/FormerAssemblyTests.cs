using System.Collections.Concurrent;
using MultiDc.Grains;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Type names with the assemblies of 0.6.0, outside the provider's own formats. <c>MultiDc.StateCorpus</c> covers those.</summary>
[Trait("Tier", "quick")]
public sealed class FormerAssemblyTests : StoredStateTests
{
    [Fact]
    public void Orleans_serializer_reads_what_it_stored_with_release_0_6_0()
    {
        const string Stored = """{"$id":"1","$type":"MultiDc.Grains.Guard, MultiDc.Abstractions","Name":"jobs","Token":9}""";
        Assert.Equal(new Guard("jobs", 9), OfOrleans.Deserialize<object>(new(Stored)));
    }

    [Fact]
    public void A_former_assembly_permits_no_further_type()
    {
        const string Stored = """{"$id":"1","$type":"MultiDc.Routing.DatacenterOptions, MultiDc.Routing","Name":"east"}""";
        var refusal = Assert.Throws<Newtonsoft.Json.JsonSerializationException>(() => OfOrleans.Deserialize<object>(new(Stored)));
        Assert.Contains("allow", $"{refusal}", StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_state_names_the_assembly_in_which_the_previous_runtime_finds_the_type()
    {
        const string Core = "System.Private.CoreLib";
        const string Start = $"[System.Collections.Concurrent.ConcurrentDictionary`2[[System.Int32, {Core}],";
        const string End = "], System.Collections.Concurrent]";
        List<ConcurrentDictionary<int, ConcurrentDictionary<int, int>>> state = [new() { [1] = new() { [2] = 3 } }];
        Assert.Equal(3, (await RoundTripAsync(Json, state))[0][1][2]);
        Assert.Contains($"List`1[{Start}{Start}[System.Int32, {Core}]{End}{End}], {Core}", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_state_names_the_assembly_in_which_the_previous_release_finds_the_type()
    {
        await RoundTripAsync(Json, new List<Revision[]> { new Revision[] { new(7) } });
        var stored = await StoredAsync();
        Assert.Contains("[[MultiDc.Revision[], MultiDc.Abstractions]]", stored, StringComparison.Ordinal);
        Assert.DoesNotContain("MultiDc.Client", stored, StringComparison.Ordinal);
    }
}

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Writes and linearizable reads cross datacenters. The local replica serves reads with a minimum revision.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class RoundTripTests(World world) : WorldTests(world)
{
    [Fact]
    public async Task An_activation_only_waits_for_its_claim()
    {
        await Tally("us").GetAsync();

        var claim = (await World.Keyspace.GetEntryAsync(ClaimKey))!;
        Assert.Equal(1UL, claim.Version);
        Assert.Equal([ReadLevel.AtLeast(ClaimKey, default)], LevelsOf(ClaimKey));
        Assert.Equal([ReadLevel.AtLeast(ClaimKey, claim.ModifyRevision)], LevelsOf(StateKey));
    }

    [Fact]
    public async Task A_silo_finds_an_active_grain_without_a_linearizable_read()
    {
        await Tally("us").AddAsync();

        Assert.Equal(1, await Tally("asia").GetAsync());

        Assert.Equal([true, true], LevelsOf(ClaimKey).Select(static level => level.IsLocal));
    }

    [Fact]
    public async Task The_second_call_to_a_grain_in_a_cluster_of_several_silos_is_not_refused()
    {
        string[] keys = [.. Enumerable.Range(0, 16).Select(number => $"eu/{Key}-{number}")];
        var grains = Service<IGrainFactory>("us");

        await Task.WhenAll(keys.Select(key => grains.GetGrain<IPriceGrain>(key).SetAsync(1)));
        await Task.WhenAll(keys.Select(key => grains.GetGrain<IPriceGrain>(key).SetAsync(2)));

        // After a refusal, the caller would read the claim linearizably.
        Assert.All(keys, key => Assert.Equal([true, true], LevelsOf($"app/owners/{{price/{key.Replace("/", "%2F")}}}").Select(IsLocal)));

        static bool IsLocal(ReadLevel level) => level.IsLocal;
    }

    [Fact]
    public async Task A_read_after_a_write_with_an_unknown_outcome_is_linearizable()
    {
        var stateKey = $"app/state/{{tally/{Key}-rereads}}/tally";
        World.OnNextWrite("us", stateKey, WriteFault.AnswerLost);

        await Tally("us", $"{Key}-rereads").GetAsync();

        Assert.Equal([true, false], LevelsOf(stateKey).Select(static level => level.IsLocal));
    }

    [Fact]
    public async Task A_transaction_of_two_cold_grains_needs_no_linearizable_read()
    {
        await TransferAsync("us", "us", "asia", 100);

        var levels = World.Reads.Where(read => read.Key.Contains(Key, StringComparison.Ordinal)).ToArray();
        Assert.NotEmpty(levels);
        Assert.All(levels, static read => Assert.True(read.Level.IsLocal, read.Key));
    }

    private IEnumerable<ReadLevel> LevelsOf(string key) => World.Reads.Where(read => read.Key == key).Select(static read => read.Level);
}

using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.SharedState;

[Trait("Tier", "cluster"), Collection(nameof(Clusters))]
public sealed class SweepTests(Clusters clusters)
{
    [Fact]
    public async Task Running_silos_delete_the_parts_of_a_lost_writer()
    {
        Task<long> CountAsync() => clusters.Keyspace.CountAsync("bank/state/{cart/ada}/");

        // The daily search would delete them too.
        await clusters.Keyspace.PutAsync("bank/searched", "1:");
        clusters.OnWrite("us", "cart/ada", static number => number < 3 ? null : WriteFault.RequestLost);
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => clusters["us"].Services.Storage().SetAsync(Ada, new('x', 1_100_000)));
        Assert.Equal(2, await CountAsync());
        await UntilAsync(
            async () =>
            {
                clusters.SiloTime.Advance(TimeSpan.FromMinutes(1));
                return await CountAsync() == 0;
            },
            clusters["eu"].Log.Warnings);
    }

    [Fact]
    public async Task Running_silos_delete_parts_that_no_upload_lists()
    {
        var part = $"bank/state/{{cart/eve}}/state/{Guid.NewGuid():N}/01";
        await clusters.Keyspace.PutAsync(part, "restored");
        await clusters.Keyspace.DeleteAsync("bank/searched");
        await UntilAsync(
            async () =>
            {
                clusters.SiloTime.Advance(TimeSpan.FromMinutes(10));
                return await clusters.Keyspace.GetEntryAsync(part) is null;
            },
            clusters["eu"].Log.Warnings);
    }
}

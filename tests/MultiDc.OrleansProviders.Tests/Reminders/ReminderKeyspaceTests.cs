using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Tests.GlobalGrains;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>Reminders in a small keyspace, beside global grains in a large one.</summary>
[Trait("Tier", "quick")]
public sealed class ReminderKeyspaceTests : ProviderTests
{
    private const int ReminderShards = 4;
    private const uint Ranges = 30;

    [Theory, InlineData(8), InlineData(256)]
    public async Task The_requests_of_a_refresh_do_not_depend_on_the_shards_of_the_state(int stateShards)
    {
        Dictionary<string, int> shards = new() { ["state"] = stateShards, ["reminders"] = ReminderShards };
        foreach (var (keyspace, count) in shards)
        {
            Assert.IsType<Applied>(await Store.Client.CreateKeyspaceAsync(keyspace, count));
        }

        var services = SiloWith(static _ => { });
        Assert.Empty(services.GetRequiredService<GlobalGrainRules>().FindProblems());

        // A scan of an empty table sends one request to each shard.
        var requests = 0;
        Faults.OnRead = (keyspace, _) =>
        {
            Interlocked.Add(ref requests, shards[keyspace]);
            return null;
        };
        const uint Width = uint.MaxValue / Ranges;
        for (var range = 0u; range < Ranges; range++)
        {
            await services.GetRequiredService<IReminderTable>().ReadRows(range * Width, (range + 1) * Width);
        }

        Assert.Equal(Ranges * ReminderShards, (uint)requests);
    }

    [Fact]
    public void Global_grains_refuse_the_reminders_of_another_application_or_connection()
    {
        Action<MultiDcReminderTableOptions>[] mistakes =
            [static options => options.Application = "other", static options => options.ConnectionString = "Gateways=127.0.0.1:1"];

        Assert.All(mistakes, mistake => Assert.Contains(
            "its reminders are not in MultiDc", Assert.Single(SiloWith(mistake).GetRequiredService<GlobalGrainRules>().FindProblems())));
    }

    private IServiceProvider SiloWith(Action<MultiDcReminderTableOptions> configure) => Silo(
        silo => World.KeepClasses(
            silo.AddMultiDcGrainStorageAsDefault(static options => options.Keyspace = "state")
                .UseMultiDcReminderService(options =>
                {
                    options.Keyspace = "reminders";
                    configure(options);
                })
                .UseMultiDcGlobalGrains(static options => options.AllApplicationGrains = true),
            typeof(TallyGrain)),
        "MultiDc:Application=shop");
}

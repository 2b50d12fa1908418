using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>A cluster with a keyspace of transactions, in which a test can keep intents from ending.</summary>
public sealed class HeldCluster : IAsyncLifetime
{
    public const string Bank = "bank";

    private MultiDcTestCluster? cluster;
    private volatile bool losesFinishes;

    public MultiDcTestCluster Cluster => cluster!;

    /// <summary>Keys from <c>m</c> on are in the second shard, and those from <c>t</c> on in the third.</summary>
    public KeyspaceDescriptor Keyspace { get; private set; } = null!;

    /// <summary>True while no finish reaches a shard.</summary>
    public bool LosesFinishes { get => losesFinishes; set => losesFinishes = value; }

    /// <summary>How late each prepare reaches its shard.</summary>
    public TimeSpan PrepareDelay { get; set; }

    public async Task InitializeAsync()
    {
        cluster = await BriefCluster.StartAsync(new()
        {
            ExtraSiloIn = ["dc2"],
            ShardCount = 1,
            ConfigureSiloOptions = static options => options.ShowCallsToFilters = true,
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(async call =>
            {
                var request = call.Request.GetArgumentCount() > 0 ? call.Request.GetArgument(0) : null;
                await Task.Delay(Has<PrepareOperation>(request) ? PrepareDelay : TimeSpan.Zero);
                await (losesFinishes && Has<FinishOperation>(request)
                    ? throw new TimeoutException("the test holds this call back")
                    : call.Invoke());
            }),
        });
        await cluster.WaitUntilAllRunAsync();
        await cluster.CreateKeyspaceAsync(
            KeyspaceDescriptor.OfRanges(Bank, ["m"u8.ToArray(), "t"u8.ToArray()]) with { HasTransactions = true });
        await cluster.WaitUntilAllRunAsync();
        Keyspace = (await cluster.Client.ListKeyspacesAsync())!.Single(static keyspace => keyspace.Name == Bank);
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    private static bool Has<TStep>(object? request) => request is WriteRequest { Operation: TStep }
        || (request is WriteManyRequest many && many.Writes.Any(Has<TStep>));
}

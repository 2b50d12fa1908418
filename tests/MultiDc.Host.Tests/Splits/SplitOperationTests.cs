using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using static MultiDc.Host.Tests.Splits.SplitSteps;

namespace MultiDc.Host.Tests.Splits;

/// <summary>Users and operators at exact steps of a split. The test drives it, in three datacenters with rights enforced.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class SplitOperationTests(SplitOperationTests.Undriven shared) : IClassFixture<SplitOperationTests.Undriven>
{
    private MultiDcTestCluster Cluster => shared.Cluster;

    private IMultiDcClient Client => Cluster.Client;

    [Fact]
    public async Task A_user_of_one_prefix_reads_and_renews_in_the_pause_and_keeps_lease_watch_and_rights()
    {
        await Client.RunAsync("keyspace create narrow --shards 2");
        await Client.FillAsync("narrow", 40);
        await using var user =
            await MultiDcConnection.ConnectAsync(Cluster.SettingsFor("dc2", await Cluster.AddUserAsync("clerk", "narrow", "row/")));
        await UntilAsync("the right", async () => await user.PutAsync("narrow", "row/late", "0") is Applied);
        await using var watch = user.WatchKeyAsync("narrow", "row/late").GetAsyncEnumerator();
        await watch.MoveNextAsync();
        var granted = Assert.IsType<Applied>(await user.WriteAsync("narrow", new GrantLeaseOperation(Held, 5 * Patience)));
        var lease = new LeaseId(granted.Revision.Value);
        Assert.IsType<Applied>(await user.WriteAsync("narrow", new PutOperation(Held, Held) { Lease = lease }));
        Assert.Equal(
            RejectionReason.AccessDenied,
            Assert.IsType<Rejected>((await user.SplitKeyspaceAsync("narrow", new() { ShardCount = 4 })).Failure).Reason);

        var (putting, renewal) = ((Task<WriteResult>?)null, (WriteResult?)null);
        await SteppedSplit.DriveAsync(Cluster, "narrow", async (step, shard) =>
        {
            if ((step, shard) == (SplitStep.Retire, 0))
            {
                putting = user.PutAsync("narrow", "row/late", "1", Patience);
                Assert.Equal("0", Assert.IsType<ReadServed>(await user.GetAsync("narrow", "row/late")).Entry?.ValueText());
                renewal = await user.WriteAsync("narrow", new KeepAliveOperation(Held, [lease]));
            }
        });

        var first = (await Client.UntilAsync("narrow", static one => one.ShardCount == 4)).FirstIndex;
        Assert.True(renewal is AppliedKeepAlive { Lost: [] } renewed && renewed.Revision.Value < first, $"{renewal}");
        Assert.InRange(Assert.IsType<Applied>(await putting!).Revision.Value, first, ulong.MaxValue);
        Assert.Empty(Assert.IsType<AppliedKeepAlive>(await user.WriteAsync("narrow", new KeepAliveOperation(Held, [lease]))).Lost);
        while (await watch.MoveNextAsync().AsTask().WaitAsync(Patience) && watch.Current.IsProgress)
        {
            // Only the put counts.
        }

        Assert.Equal("1", Assert.Single(watch.Current.Events).ValueText());
        Assert.Equal(42, (await user.RowsAsync("narrow")).Length);
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<Rejected>(await user.PutAsync("narrow", "other", "1")).Reason);
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<ReadRejected>(await user.GetAsync("narrow", "other")).Reason);
    }

    [Fact]
    public async Task Parents_and_children_move_during_the_copy_and_a_lost_silo_is_replaced()
    {
        await Client.RunAsync("keyspace create moving --shards 2");
        await Client.FillAsync("moving", 200);
        var (rows, lost, kept) = (await Client.RowsAsync("moving"), Cluster.Silo("dc2/silo-2"), "dc2/silo-1");
        await SteppedSplit.DriveAsync(Cluster, "moving", async (step, shard) =>
        {
            if ((step, shard) != (SplitStep.Import, 3))
            {
                return;
            }

            // The parent has marks, and the last child has no row yet.
            await Client.FillAsync("moving", 100, "second");
            rows = await Client.RowsAsync("moving");
            var keyspace = await Client.UntilAsync("moving", static one => one.Split is not null);
            var children = keyspace.OtherGroup!;
            string[] replicas = [$"{keyspace.ShardAt(1)}@dc2", $"{children.ShardAt(2)}@dc2", $"{children.ShardAt(3)}@dc2"];
            foreach (var replica in replicas)
            {
                await Client.RunAsync($"replica move {replica} {lost.Name}");
            }

            await UntilOnAsync(replicas, lost.Name);
            await Client.RunAsync("keyspace alter moving --replicas dc2=2", ExitCode.Rejected);
            await lost.CrashAsync();
            await UntilAsync("the silo is forgotten", () => ForgetAsync(lost.Name));
            await UntilOnAsync(replicas, kept);
        });

        await Cluster.WaitUntilAllRunAsync();
        Assert.Equal(rows, await Client.RowsAsync("moving"));

        // The replicas that were copied twice have all keys.
        await UntilAsync("the rows in dc2", async () => (await Task.WhenAll(rows.Select(async row =>
            await Cluster.ClientIn("dc2").GetAsync("moving", row.Split('=')[0], ReadLevel.Local) is ReadServed { Entry: { } entry } served
            && served.Datacenter.Value == "dc2" && entry.ValueText() == row.Split('=')[1]))).All(static has => has));
    }

    private static ReadOnlyMemory<byte> Held => "row/held"u8.ToArray();

    private Task<IReadOnlyList<ReplicaStatus>> UntilOnAsync(string[] replicas, string silo) => Cluster.WaitForReplicasAsync(
        $"replicas on {silo}", all => all.Count(one => replicas.Contains(one.Replica) && one.Silo == silo && one.State == "running") == 3);

    // Until Orleans has noticed that the silo is dead, the answer is another one.
    private async Task<bool> ForgetAsync(string silo)
    {
        try
        {
            return Client.Links!.TryGetLink(new("dc1"), out var link) && link.TryGetGrain<IOperatorGrain>("dc1", out var grain)
                && (await grain.ForgetSiloAsync(new("dc2"), silo.Split('/')[1])).Failure is null;
        }
        catch (Exception exception) when (exception is TimeoutException or OrleansException)
        {
            return false;
        }
    }

    /// <summary>The second datacenter has two silos.</summary>
    public sealed class Undriven : IAsyncLifetime
    {
        public MultiDcTestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 1, ExtraSiloIn = ["dc2"], UseTls = true, ConfigureSilo = static silo => SteppedSplit.RemoveKeeper(silo.Services),
        });

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}

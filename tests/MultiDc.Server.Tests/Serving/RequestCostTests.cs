using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.Leaders;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.Server.Tests.Leaders.GatheredCluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Serving;

/// <summary>What requests cost, in bytes and calls, and that their shortcuts skip no check.</summary>
[Collection(nameof(GatheredCluster)), Trait("Tier", "cluster")]
public sealed class RequestCostTests(GatheredCluster shared, ITestOutputHelper output)
{
    private const int Callers = 256;
    private const int RequestsOfCaller = 10;
    private const int MaxRounds = 20;

    private MultiDcTestCluster Cluster => shared.Cluster;

    private IMultiDcClient Client => Cluster.Client;

    // The client, three replicas and their stores in memory together. Whatever disturbs a round only adds bytes, so the best one counts.
    [Theory]
    [InlineData("put", 17_000)]
    [InlineData("get", 6_500)]
    [InlineData("transfer", 100_000)]
    public async Task A_request_allocates_at_most(string kind, int bytes)
    {
        var (value, least) = (new string('v', 256), long.MaxValue);
        await RunAsync("put");
        for (var round = 0; round < MaxRounds && least > bytes; round++)
        {
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await RunAsync(kind);
            least = Math.Min(least, (GC.GetTotalAllocatedBytes(precise: true) - before) / (Callers * RequestsOfCaller));
            output.WriteLine($"{kind}: {least} bytes");
        }

        Assert.InRange(least, 1, bytes);

        Task RunAsync(string what) => Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(async () =>
        {
            for (var i = 0; i < RequestsOfCaller; i++)
            {
                var key = $"cost/{caller}/{i}";
                Assert.True(what switch
                {
                    "put" => await Client.PutAsync(Default, key, value, Patience) is Applied,
                    "get" => await Client.GetAsync(Default, key, Patience) is ReadServed { Entry: not null },
                    _ => await Client.TransactAsync(Default, tx => TransferAsync(tx, $"{key}/from", $"{key}/to"), Patience) is Applied,
                });
            }
        })));
    }

    [Fact]
    public async Task The_parts_for_another_silo_share_one_call()
    {
        string[] replicas = [.. Enumerable.Range(0, 8).Select(static shard => $"{Default}/{shard}@dc2")];
        var silo = Cluster.Silos.Where(static one => one.Datacenter.Value == "dc2").Select(static one => one.Services)
            .MinBy(one => replicas.Count(key => one.GetRequiredService<ActiveReplicas>().Find(key) is not null))!;
        var grain = silo.GetRequiredService<IGrainFactory>().GetGrain<IBundleGrain>("dc2");
        var parts = replicas.Select((key, at) => new BundlePart(key, null, [.. Enumerable.Repeat(Read(), at + 1)]));
        await UntilAsync(CountCallsAsync, static calls => calls == 1);

        async Task<double> CountCallsAsync()
        {
            using var calls = new MeterReadings(silo.GetRequiredService<BundleReplies>().Forwarded);
            var answers = await BundleCalls.SendAsync(grain, new([.. parts]));
            Assert.Equal(Enumerable.Range(1, 8), answers.Select(static answer => answer.Reads!.Length));
            return calls.Sum;
        }
    }

    [Fact]
    public async Task A_leader_says_when_it_has_not_confirmed_a_read_and_confirms_all_if_one_needs_it()
    {
        var leader = Cluster.Grains.GetGrain<IReplicaGrain>($"{Default}/0@dc1");
        var stale = Read() with { MayBeStale = true };
        var mixed = await UntilAsync(() => leader.ReadManyAsync(new([stale, Read()])), static reply => reply.Results[1] is ReadServed);
        Assert.Equal(TimeSpan.Zero, ((ReadServed)mixed.Results[1]).Staleness);
        await UntilAsync(() => leader.ReadAsync(stale), static read => read is ReadServed { Staleness: null });
    }

    [Fact]
    public async Task A_function_that_only_reads_a_key_which_never_rests_ends_in_its_second_run()
    {
        var runs = 0;
        await Client.GetAsync(Default, "restless", Patience);
        var result = await Client.TransactAsync(Default, async transaction =>
        {
            // The second run has the value that refuted the first. It needs neither another read nor a batch.
            await (runs++ == 0 ? Task.CompletedTask : Client.WriteAsync(Default, Do.Add("restless", 1), Patience));
            var seen = await transaction.GetNumberAsync("restless");
            Assert.IsType<AppliedNumber>(await Client.WriteAsync(Default, Do.Add("restless", 1), Patience));
            return seen;
        }, Patience);
        Assert.Equal((1, 2), (result.EnsureApplied(), runs));
    }

    [Fact]
    public async Task A_step_within_a_silo_needs_no_call_and_meets_the_quota()
    {
        await Cluster.CreateKeyspaceAsync(
            new KeyspaceDescriptor("quota", 1, [new("dc1")]) { HasTransactions = true, MaxShardBytes = 10 });
        await UntilAsync(() => Client.PutAsync("quota", "k", "more than ten bytes"), IsFull);
        var step = Cluster.Silos.Single(static silo => silo.Datacenter.Value == "dc1").Services.GetRequiredService<LocalStep>();
        var prepare = new PrepareOperation(default, BatchOperation.Of(null, [Do.Put("k", "v")]));
        Assert.True(IsFull(await step("quota/0@dc1", new(default, default, prepare, Patience))!));
        Assert.Null(step("quota/0@dc1", new(default, default, Do.Put("k", "v"), Patience)));

        static bool IsFull(WriteResult result) => result is Rejected { Reason: RejectionReason.QuotaExceeded };
    }

    private static Grains.ReadRequest Read() => new("k"u8.ToArray(), TimeSpan.FromSeconds(5));

    private static async Task TransferAsync(MultiDcTransaction transaction, string from, string to)
    {
        await transaction.LoadAsync(from, to);
        transaction.Put(from, $"{await transaction.GetNumberAsync(from) - 1}");
        transaction.Put(to, $"{await transaction.GetNumberAsync(to) + 1}");
    }
}

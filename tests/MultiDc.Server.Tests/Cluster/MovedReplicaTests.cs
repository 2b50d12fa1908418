using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A replica moves to another silo of its datacenter.</summary>
[Trait("Tier", "cluster")]
public sealed class MovedReplicaTests(ITestOutputHelper output)
{
    private static readonly DatacenterId Dc2 = new("dc2");

    [Fact]
    public async Task A_replica_moves_there_and_back()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 2 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 40);
        var before = (await cluster.WaitUntilAllRunAsync()).Single(static s => s.Replica == "default/0@dc2");
        var from = cluster.Silo(before.Silo);
        var to = cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != from);
        Assert.True(ReplicaAddress.TryParse(before.Replica, out var seat));
        foreach (var target in new[] { to, from, to })
        {
            await MoveAsync(cluster, seat, target);
            await writes.WriteAsync(cluster.Client, 40);
        }

        // It counts: without dc1, it is one of the two.
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").Select(static silo => silo.CrashAsync()));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_witness_moves_as_a_learner_and_then_a_full_datacenter_may_be_lost()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { Witnesses = ["dc3"], ExtraSiloIn = ["dc3"], ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        var before = (await cluster.WaitUntilAllRunAsync()).Single(static s => s.Replica == "default/0@dc3");
        Assert.True(ReplicaAddress.TryParse(before.Replica, out var seat));
        await MoveAsync(cluster, seat, cluster.Silos.Single(silo => silo.Datacenter == seat.Datacenter && silo.Name != before.Silo));
        Assert.Contains(cluster.Log.Lines, static line => line.Contains("AddWitnessLearner", StringComparison.Ordinal));
        Assert.Equal("Witness", (await cluster.WaitUntilAllRunAsync()).Single(static s => s.Replica == "default/0@dc3").Role);

        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").Select(static silo => silo.CrashAsync()));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task All_replicas_of_a_shard_move_at_the_same_time()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 2, ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        var watched = Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "watched", "v", Patience)).Revision;
        await writes.WriteAsync(cluster.Client, 20);
        for (var round = 0; round < 2; round++)
        {
            var all = await cluster.WaitUntilAllRunAsync();
            var before = all.Where(static s => s.Replica.StartsWith("default/", StringComparison.Ordinal));
            await Task.WhenAll(before.Select(status =>
            {
                Assert.True(ReplicaAddress.TryParse(status.Replica, out var seat));
                var to = cluster.Silos.First(silo => silo.Datacenter == seat.Datacenter && silo.Name != status.Silo);
                return MoveAsync(cluster, seat, to);
            }));
            await writes.WriteAsync(cluster.Client, 20);

            // No replica is left that has applied this write.
            var watch = cluster.Client.WatchKeyAsync("default", "watched", WatchStart.After(new Revision(watched.Value - 1)), Patience);
            Assert.Equal(watched, (await watch.FirstAsync()).Revision);
        }

        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_seat_that_has_come_to_a_joining_member_returns_when_its_silo_answers_again()
    {
        var (mayJoin, lateSilo) = (false, default(SiloAddress));
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            ExtraSiloIn = ["dc2"],
            ShardCount = 1,
            ConfigureSiloOptions = static options => options.ShowCallsToFilters = true,
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(call =>
                (call.MethodName == nameof(IReplicaPeerGrain.JoinAsync) && !mayJoin)
                || (call.MethodName == "GetHoldingAsync" && call.TargetContext.Address.SiloAddress!.Equals(lateSilo))
                    ? throw new TimeoutException("the test holds this call back") : call.Invoke()),
        });
        var before = (await cluster.WaitUntilAllRunAsync()).Single(static s => s.Replica == "default/0@dc2");
        var (from, to) = (cluster.Silo(before.Silo), cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo.Name != before.Silo));
        Assert.True(ReplicaAddress.TryParse(before.Replica, out var seat));
        var moving = MoveAsync(cluster, seat, to);
        var records = to.Services.GetRequiredService<ReplicaRecords>();
        await cluster.WaitAsync(
            "the new member is there", () => records.FindOccupantAsync(seat).AsTask(), static one => one is not null, Text);

        lateSilo = from.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var grain = to.Services.GetRequiredService<IGrainFactory>().GetGrain<IReplicaGrain>(before.Replica);
        var locator = to.Services.GetRequiredService(typeof(Silo).Assembly.GetType("Orleans.Runtime.GrainDirectory.GrainLocator")!);
        await cluster.WaitAsync(
            "the seat is on the new silo",
            () =>
            {
                to.Services.GetRequiredService<DatacenterSiloChooser>().Forget(before.Replica);
                locator.GetType().GetMethod("InvalidateCache", [typeof(GrainId)])!.Invoke(locator, [grain.GetGrainId()]);
                return grain.GetStatusAsync();
            },
            status => status.Silo == to.Name,
            Text);

        lateSilo = null;
        await cluster.WaitAsync("the seat is back", grain.GetStatusAsync, status => status.Silo == from.Name, Text);
        mayJoin = true;
        await moving;

        static string Text<T>(T seen) => $"{seen}";
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task All_replicas_leave_a_silo_that_is_drained()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 4 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 40);
        await cluster.WaitUntilAllRunAsync();
        var drained = cluster.Silos.First(static silo => silo.Datacenter == Dc2);
        var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        var balancer = drained.Services.GetRequiredService<Balancer>();
        var moves = await balancer.FindMovesAsync(null);
        Assert.Empty(moves.Leaving);
        await cluster.WaitAsync(
            "the silo is drained",
            () => operators.DrainSiloAsync(Dc2, drained.Name, true),
            static reply => reply.Failure is null,
            static reply => $"{reply}");
        await cluster.WaitForReplicasAsync(
            "nothing is on it", all => all.All(s => s is { State: "running", Leader: not null } && s.Silo != drained.Name));
        var report = await cluster.WaitAsync(
            "nothing is left to do",
            () => operators.GetBalanceAsync(Dc2),
            static report => report is { Failure: null, Moves.Length: 0, Later: 0 },
            static report => $"{report}");
        output.WriteLine(string.Join(", ", report.Silos.Select(static silo => $"{silo.Name}: {silo.Replicas}")));
        moves = await balancer.FindMovesAsync(moves);
        Assert.Equal(report.Silos.Where(static silo => silo.IsLeaving).Select(static silo => silo.Name), moves.Leaving);
        Assert.Single(moves.Leaving);
        await writes.WriteAsync(cluster.Client, 40);

        // Nothing is needed of it.
        await cluster.WaitAsync(
            "the silo is removed",
            () => operators.RemoveSiloAsync(Dc2, drained.Name),
            static reply => reply.Failure is null,
            static reply => $"{reply}");

        // It still runs, but new keyspaces do not wait for it.
        await cluster.CreateKeyspaceAsync(new("later", 8, [Dc2]));
        await cluster.WaitForReplicasAsync(
            "the new shards are on the other silo",
            all => all.Count(status => IsOf(status, "later") && status is { State: "running", Leader: not null }
                && status.Silo != drained.Name) == 8);
        Assert.Null((await operators.RemoveSiloAsync(Dc2, drained.Name)).Failure);
        await drained.CrashAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);

        // Another silo of its name is one like all others.
        drained.Disk = MultiDcTestCluster.NewDisk();
        await drained.StartAsync();
        await cluster.WaitAsync(
            "the new silo is not drained", () => operators.GetBalanceAsync(Dc2),
            report => report.Silos.Any(silo => silo.Name == drained.Name && silo is { IsRunning: true, IsLeaving: false }),
            static report => string.Join(", ", report.Silos));
        await cluster.CreateKeyspaceAsync(new("last", 8, [Dc2]));
        await cluster.WaitForReplicasAsync(
            "it gets new shards", all => all.Count(status => IsOf(status, "last") && status is { State: "running", Leader: not null }) == 8
                && all.Any(status => IsOf(status, "last") && status.Silo == drained.Name));

        static bool IsOf(ReplicaStatus status, string keyspace) => status.Replica.StartsWith($"{keyspace}/", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task The_only_replica_of_a_shard_moves_although_it_never_hears_that_it_is_removed()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 2, ShardCount = 1, Datacenters = ["dc1"] });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 10);
        var seat = new ReplicaAddress(new("default", 0), new("dc1"));
        var from = (await cluster.WaitUntilAllRunAsync()).Single(s => s.Replica == seat.ToString()).Silo;
        cluster.Raft.HideRemovalFrom(seat);
        await MoveAsync(cluster, seat, cluster.Silos.Single(silo => silo.Name != from));
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Client);

        // The old member has ended, and its copy is erased.
        var records = cluster.Silo(from).Services.GetRequiredService<ReplicaRecords>();
        await cluster.WaitAsync(
            "its copy is erased", () => records.IsErasedAsync(seat).AsTask(), static isErased => isErased, static _ => "it is not");
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task Restarting_every_silo_moves_nothing()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 2, ShardCount = 4 });
        await cluster.WaitUntilAllRunAsync();
        var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        DatacenterId[] datacenters = [.. cluster.Options.Datacenters.Select(static name => new DatacenterId(name))];
        foreach (var datacenter in datacenters)
        {
            await cluster.WaitAsync(
                "replicas are spread", () => operators.AlterBalanceAsync(datacenter, new(true, null)),
                static reply => reply.Failure is null, static reply => $"{reply}");
        }

        await UntilSettledAsync();
        var before = await GetHomesAsync();
        Assert.Equal(datacenters.Length * 5, before.Count);
        foreach (var silo in cluster.Silos)
        {
            await silo.StopAsync();
            await silo.StartAsync();
            await cluster.WaitUntilAllRunAsync();
        }

        // A move that was withdrawn would show too, because each home counts those before it.
        await UntilSettledAsync();
        Assert.Equal(before, await GetHomesAsync());

        async Task UntilSettledAsync()
        {
            foreach (var datacenter in datacenters)
            {
                await cluster.WaitAsync(
                    "nothing is left to do", () => operators.GetBalanceAsync(datacenter),
                    static report => report is { Failure: null, IsOn: true, Moves.Length: 0, Later: 0 }, static report => $"{report}");
            }
        }

        async Task<Dictionary<ReplicaAddress, ReplicaHome>> GetHomesAsync()
        {
            var register = new ReplicaHomes(cluster.Silos[0].Services.GetRequiredService<SystemShards>().GetRecords(Patience));
            var homes = await Task.WhenAll(datacenters.Select(datacenter => register.ListAsync(datacenter, RingSnapshot.Empty)));
            return homes.SelectMany(static one => one.Seats).ToDictionary();
        }
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_voter_whose_silo_was_forgotten_by_mistake_keeps_what_it_has_acknowledged()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 10);
        var seat = new ReplicaAddress(new("default", 0), Dc2);
        var from = cluster.Silo((await cluster.WaitUntilAllRunAsync()).Single(s => s.Replica == seat.ToString()).Silo);
        var to = cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != from);
        await MoveAsync(cluster, seat, to);

        // Only dc1 and dc2 have these writes.
        cluster.Raft.CutAround(new(seat.Shard, new("dc3")));
        await writes.WriteAsync(cluster.Client, 20);

        // The new silo seemed to be gone, so an operator forgot it, and the other one was asked for the replica. It has not joined yet.
        var services = cluster.Silos[0].Services;
        var register = new ReplicaHomes(services.GetRequiredService<SystemShards>().GetRecords(Patience));
        Assert.True(await register.ForgetAsync(to.Disk.Identity.StoreId));
        Assert.Equal(from.Disk.Identity.StoreId,
            (await register.ClaimAsync(seat.ToString(), from.Disk.Identity.StoreId, mayFound: false, []))?.StoreId);

        // Now dc1 fails. The voter in dc2 has the only other copy.
        cluster.Raft.CutAround(new(seat.Shard, new("dc1")));
        var records = to.Services.GetRequiredService<ReplicaRecords>();
        for (var i = 0; i < 100; i++)
        {
            Assert.False(await records.IsErasedAsync(seat.Member(1)),
                "violation: a voter has erased its copy, the only one left of acknowledged writes");
            await Task.Delay(200);
        }
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task Replicas_of_a_shard_that_move_in_two_datacenters_at_once_are_a_majority_without_the_third()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2", "dc3"], ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        var before = await cluster.WaitUntilAllRunAsync();
        await Task.WhenAll(new[] { "dc2", "dc3" }.Select(datacenter =>
        {
            var seat = new ReplicaAddress(new("default", 0), new(datacenter));
            var from = before.Single(s => s.Replica == seat.ToString()).Silo;
            return MoveAsync(cluster, seat, cluster.Silos.Single(silo => silo.Datacenter == seat.Datacenter && silo.Name != from));
        }));
        await writes.WriteAsync(cluster.Client, 20);
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").Select(static silo => silo.CrashAsync()));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_replica_that_slept_while_another_one_moved_is_a_majority_with_it()
    {
        await using var cluster = await StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        var seat = new ReplicaAddress(new("default", 0), Dc2);
        var from = (await cluster.WaitUntilAllRunAsync()).Single(s => s.Replica == seat.ToString()).Silo;
        var sleeping = cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").ToArray();
        await Task.WhenAll(sleeping.Select(static silo => silo.CrashAsync()));
        await MoveAsync(cluster, seat, cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo.Name != from));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc3").Select(static silo => silo.CrashAsync()));
        await Task.WhenAll(sleeping.Select(static silo => silo.StartAsync()));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    // The simulator's seed 2000000440302. The replica that slept can learn of the new member only by asking at the seat.
    [Fact]
    [Trait("Group", "faults")]
    public async Task A_replica_that_slept_is_a_majority_with_a_member_that_has_the_vote_but_not_yet_the_seat()
    {
        var hasVote = false;
        await using var cluster = await StartAsync(new()
        {
            ExtraSiloIn = ["dc2"],
            ShardCount = 1,
            ConfigureSiloOptions = static options => options.ShowCallsToFilters = true,
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(async call =>
            {
                await call.Invoke();
                if (call.MethodName == nameof(IReplicaPeerGrain.JoinAsync) && call.Result is JoinReply { Outcome: JoinOutcome.Settled })
                {
                    hasVote = true;
                    throw new TimeoutException("the test loses this answer");
                }
            }),
        });
        var seat = new ReplicaAddress(new("default", 0), Dc2);
        var from = cluster.Silo((await cluster.WaitUntilAllRunAsync()).Single(s => s.Replica == seat.ToString()).Silo);
        var to = cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != from);
        var writes = new AcknowledgedWrites();
        await cluster.KillAsync("dc1");
        await writes.WriteAsync(cluster.Clients[Dc2], 10);

        // A leader would give itself the seat.
        cluster.Raft.KeepFromElection(seat);
        cluster.Raft.KeepFromElection(seat.Member(1));
        await BeginMoveAsync(cluster, seat, to);
        await UntilAsync("the new member has the vote", () => Task.FromResult(hasVote));
        var register = to.Services.GetRequiredService<SystemShards>().GetRegister(Patience);
        await UntilAsync("the ring names the new member", () => register.CompleteMoveAsync(seat.Member(1), to.Disk.Identity.StoreId));
        await UntilAsync("the old member has ended", () => from.Services.GetRequiredService<ReplicaRecords>().IsErasedAsync(seat).AsTask());
        await cluster.KillAsync("dc3");
        Assert.False(await to.Services.GetRequiredService<ReplicaRecords>().IsSeatedAsync(seat.Member(1)));

        cluster.Raft.Heal();
        await cluster.RestartAsync("dc1");
        await writes.WriteAsync(cluster.Clients[Dc2], 10);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);

        Task UntilAsync(string what, Func<Task<bool>> look) => cluster.WaitAsync(what, look, static isSo => isSo, static _ => "not yet");
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task The_rings_own_leader_moves_and_its_successor_leads()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 1 });
        await cluster.WaitUntilAllRunAsync();
        var seat = new ReplicaAddress(ShardId.Ring, Dc2);
        foreach (var datacenter in new DatacenterId[] { new("dc1"), new("dc3") })
        {
            cluster.Raft.KeepFromElection(new(ShardId.Ring, datacenter));
        }

        var leading = await cluster.WaitAsync(
            "the replica in dc2 leads",
            async () =>
            {
                foreach (var datacenter in cluster.Options.Datacenters)
                {
                    try
                    {
                        var replica = new ReplicaAddress(ShardId.Ring, new(datacenter)).ToString();
                        await cluster.ReplicaAsSilo(replica).TransferLeadershipAsync(Dc2);
                    }
                    catch (Exception exception)
                    {
                        output.WriteLine($"{datacenter}: {exception.Message}");
                    }
                }

                return await cluster.Replica(seat).GetStatusAsync();
            },
            static status => status.Role == "Leader",
            Describe);
        await MoveAsync(cluster, seat, cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo.Name != leading.Silo));
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_silo_that_was_down_while_its_replica_moved_erases_its_copy_when_it_is_back()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 1 });
        await new AcknowledgedWrites().WriteAsync(cluster.Client, 10);
        var seat = new ReplicaAddress(new("default", 0), Dc2);
        var from = cluster.Silo((await cluster.WaitUntilAllRunAsync()).Single(s => s.Replica == seat.ToString()).Silo);
        var to = cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != from);
        await from.CrashAsync();
        await MoveAsync(cluster, seat, to);
        await from.StartAsync();
        await cluster.WaitUntilAllRunAsync();
        var records = from.Services.GetRequiredService<ReplicaRecords>();
        await cluster.WaitAsync(
            "its copy is erased", () => records.IsErasedAsync(seat).AsTask(), static isErased => isErased, static _ => "it is not");
    }

    private static Task<OperatorReply> BeginMoveAsync(MultiDcTestCluster cluster, ReplicaAddress seat, TestSilo to) => cluster.WaitAsync(
        $"the move to {to.Name} begins",
        () => to.Services.GetRequiredService<ReplicaMover>().MoveAsync(seat, to.Name),
        static reply => reply.Failure is null,
        static reply => $"{reply}");

    private async Task MoveAsync(MultiDcTestCluster cluster, ReplicaAddress seat, TestSilo to)
    {
        await BeginMoveAsync(cluster, seat, to);
        await cluster.WaitForReplicasAsync(
            $"{seat} runs on {to.Name} and has caught up",
            all => all.Any(s => s.Replica == seat.ToString() && s.Silo == to.Name && s is { State: "running", Leader: not null }
                && s.AppliedIndex == all.Where(o => o.Replica.StartsWith($"{seat.Shard}@", StringComparison.Ordinal)).Max(static o =>
                    o.LastIndex)));
        output.WriteLine($"{seat} is on {to.Name}");
    }
}

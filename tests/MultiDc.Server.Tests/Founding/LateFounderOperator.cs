using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Founding;

/// <summary>Creates, splits, moves and drops the keyspace of a <see cref="LateFounderWorld"/> if the product admits it.</summary>
internal sealed class LateFounderOperator(LateFounderWorld world, Random random)
{
    private const string Name = "orders";

    private readonly HashSet<DatacenterId> left = [];

    /// <summary>The orders that were carried out while a replica of the keyspace was not running.</summary>
    public HashSet<string> DoneDuringAbsence { get; } = [];

    private FakeLinks Links => world.LinksOf(LateFounderWorld.All[0], (type, key) => FakeReplica(type, LateFounderWorld.Parse(key)));

    public async Task StepAsync()
    {
        if (!world.Ring.TryGetKeyspace(Name, out var keyspace))
        {
            Create();
        }
        else if (keyspace.IsChangingReplicas && random.Next(4) == 0)
        {
            await OrderAsync(keyspace.Datacenters.ToDictionary(static datacenter => datacenter, static _ => 1));
        }
        else if (keyspace.IsChangingReplicas)
        {
            await FinishChangeAsync(keyspace);
        }
        else if (keyspace.Split is { } split)
        {
            var isCopying = split.Phase == SplitPhase.Copying;
            Write("split", keyspace, isCopying ? world.Ring.WithSwitched(keyspace) : world.Ring.WithSplitEnded(keyspace));
        }
        else if (random.Next(8) == 0)
        {
            Write("drop", keyspace, world.Ring.WithoutKeyspace(Name, null));
        }
        else if (random.Next(4) == 0 && keyspace.ShardCount == 1 && MayBegin(keyspace))
        {
            world.Write(world.Ring.WithSplitBegun(keyspace, keyspace.WithShards(new() { ShardCount = 2 }) with { FirstIndex = 1000 }));
        }
        else
        {
            await BeginChangeAsync(keyspace);
        }
    }

    public bool Create()
    {
        var keyspace = new KeyspaceDescriptor(Name, 1, LateFounderWorld.Founding, world.Witnesses);
        if (!MayBegin(keyspace))
        {
            return false;
        }

        left.Clear();
        world.Write(world.Ring.WithKeyspace(keyspace));
        return true;
    }

    private bool MayBegin(KeyspaceDescriptor keyspace) =>
        Attendance.FindShortfall(keyspace, world.Ring, Links, datacenter => !world.Down.Contains(datacenter)) is null;

    private async Task BeginChangeAsync(KeyspaceDescriptor keyspace)
    {
        var others = LateFounderWorld.All.Except(keyspace.Datacenters).Except(world.Witnesses).Except(left).ToArray();
        var replicas = others.Take(1).ToDictionary(static datacenter => datacenter, static _ => 1);
        if (others.Length == 0 || random.Next(2) == 0)
        {
            replicas[keyspace.Datacenters[random.Next(keyspace.Datacenters.Length)]] = 0;
        }

        if (keyspace.Datacenters.Length + replicas.Sum(static at => at.Value == 0 ? -1 : 1) >= 3)
        {
            await OrderAsync(replicas);
        }
    }

    private async Task OrderAsync(Dictionary<DatacenterId, int> replicas)
    {
        var changer = new ReplicaSetChanger(null!, Links, TestGate.Open, new FakeTimeProvider(), NullLogger<ReplicaSetChanger>.Instance)
        {
            Register = new(world.Records),
        };
        if (await changer.FindObstacleAsync(world.Ring, Name, replicas) is null)
        {
            world.Write(world.Ring.WithReplicas(Name, replicas));
        }
    }

    private async Task FinishChangeAsync(KeyspaceDescriptor keyspace)
    {
        var staying = LateFounderWorld.SeatsOf(keyspace.Changed).ToArray();
        var newcomers = staying.Where(seat => !LateFounderWorld.Founding.Contains(seat.Datacenter));
        if (!newcomers.All(world.IsRunning))
        {
            return;
        }

        var stored = (await world.Records.GetAsync("ring"))!.Value;
        var isAbsent = !LateFounderWorld.SeatsOf(keyspace).All(world.IsRunning);
        foreach (var seat in LateFounderWorld.SeatsOf(keyspace).Except(staying))
        {
            Assert.True(await new ReplicaHomes(world.Records).VacateAsync(seat, stored));
            world.Stop(seat);
            left.Add(seat.Datacenter);
        }

        if (isAbsent)
        {
            DoneDuringAbsence.Add("move");
        }

        world.Write(world.Ring.WithChanged(keyspace));
    }

    private void Write(string order, KeyspaceDescriptor keyspace, RingSnapshot next)
    {
        if (!LateFounderWorld.SeatsOf(keyspace).All(world.IsRunning))
        {
            DoneDuringAbsence.Add(order);
        }

        world.Write(next);
    }

    private object FakeReplica(Type type, ReplicaAddress seat)
    {
        if (type == typeof(IReplicaGrain))
        {
            var state = world.IsRunning(seat) ? "running" : "founding";
            var status = new ReplicaStatus($"{seat}", "", state, "", "", 0, null, 0, 0, 0, 0);
            return StandIn.Create<IReplicaGrain>((_, _) => Task.FromResult(status));
        }

        world.Ring.TryGetGroup(seat.Shard.Keyspace, out var keyspace);
        var seats = LateFounderWorld.SeatsOf(keyspace!).Where(other => other.Shard == seat.Shard).ToArray();
        var hasLeader = world.IsRunning(seat) && seats.Count(world.IsRunning) > seats.Length / 2;
        return StandIn.Create<IReplicaPeerGrain>((_, _) =>
            Task.FromResult<ImmutableArray<string>>(hasLeader ? [.. seats.Select(static one => $"{one}")] : []));
    }
}

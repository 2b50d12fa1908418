using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Simulation;

/// <summary>
/// A group whose replicas move between silos, as those of a keyspace do. Each of the network's endpoints is a silo with one store, and at
/// most one replica of the group. The product's own register in the simulated ring says which store is the home of which.
/// </summary>
internal sealed class SeatedGroup
{
    private readonly string[] silos;
    private readonly List<ReplicaProcess> changing = [];
    private int seatings;

    public SeatedGroup(SimulatedWorld world, MovesPlan plan)
    {
        World = world;
        var shape = world.Plan.Shape;
        ImmutableArray<DatacenterId> datacenters = [.. shape.Datacenters.Distinct().Order().Select(DatacenterAt)];
        ImmutableArray<int> replicas = [.. shape.Datacenters.Order().CountBy(static datacenter => datacenter)
            .Select(static count => count.Value)];
        ImmutableArray<DatacenterId> witnesses = [.. shape.Witnesses.Select(founder => DatacenterAt(shape.Datacenters[founder]))];
        Descriptor = new(HashRange.Full, datacenters, witnesses) { Replicas = replicas.All(static count => count == 1) ? [] : replicas };
        Keyspaces = RingSnapshot.Empty.WithKeyspace(new(Shard.Keyspace, 1, datacenters, witnesses) { Replicas = Descriptor.Replicas });
        if (plan.HasLateFounders)
        {
            Keyspaces = WithoutIntroductions(Keyspaces);
            LateFounders = new(this, world.Random.Branch(70));
        }

        Ring = new(world, world.Random.Branch(6)) { LostOneIn = plan.RingLostOneIn };
        Gate = new("simulation", "", world.Metrics, TimeProvider.System, world.Logger);
        Policies.Learn(Keyspaces);
        silos = [.. world.Replicas.Select(static replica => replica.Name)];
        Register();
    }

    public static ShardId Shard { get; } = new("kv", 0);

    /// <summary>The ring's silos, as far as the product asks for them: all run this release.</summary>
    public static ImmutableArray<RingMember> Silos { get; } = [new("silo", DatacenterAt(0), 1) { Protocol = SiloProtocol.Current }];

    public SimulatedWorld World { get; }

    public ShardDescriptor Descriptor { get; }

    public RingSnapshot Keyspaces { get; }

    /// <summary>Null: the group was founded before the run began.</summary>
    public LateFounders? LateFounders { get; }

    public RingView Policies { get; } = new(Options.Create(new MultiDcOptions()));

    public SimulatedRing Ring { get; }

    public SiloAuthenticator Gate { get; }

    /// <summary>Whether a leader was asked for a change of members, and may still write it.</summary>
    public bool IsChanging => changing.Any(static process => !process.IsEnded);

    public static ReplicaAddress Parse(string key) =>
        ReplicaAddress.TryParse(key, out var replica) ? replica : throw new ArgumentException($"'{key}' is not a replica");

    public static DatacenterId DatacenterAt(int datacenter) => new($"dc{datacenter + 1}");

    public string NameOf(SimulatedReplica silo) => $"{DatacenterAt(silo.Datacenter)}/{silos[silo.Number]}";

    /// <summary>
    /// The running replica that calls for an address reach. Those for a seat reach whoever took it last. If no such replica runs, they
    /// reach a member that is still to take it, as by <see cref="ReplicaRecords.GetHoldingAsync(ReplicaAddress)"/>.
    /// </summary>
    public SimulatedReplica? Find(ReplicaAddress address) => World.Replicas
        .Where(replica => replica.Process is not null && (address.IsSeat() ? replica.Address.Seat() : replica.Address) == address)
        .MaxBy(static replica => replica.SeatedAs);

    /// <summary>The replica has its seat from now on.</summary>
    public void Seat(SimulatedReplica replica) => replica.SeatedAs = replica.SeatedAs > 0 ? replica.SeatedAs : ++seatings;

    /// <summary>A silo begins to run a replica: one that moves there, or whose store was lost.</summary>
    public void Occupy(SimulatedReplica silo, ReplicaAddress address) =>
        Occupy(silo, address, GroupMembers.IdOf(address.Place, silo.Disk.Identity.StoreId));

    public void Occupy(SimulatedReplica silo, ReplicaAddress address, ReplicaId id)
    {
        if (!World.TryGetReplica(id, out var replica) || replica.Disk != silo.Disk)
        {
            replica = new(silo.Number, $"{silos[silo.Number]}({address.Place})", silo.Datacenter)
            {
                Address = address,
                Id = id,
                Disk = silo.Disk,
                HomeStore = silo.Disk.Identity.StoreId,
                Clock = silo.Clock,
                Machine = silo.Machine,
                IsWitness = Descriptor.Witnesses.Contains(address.Datacenter),
            };
        }

        replica.IsWanted = true;
        World.Replace(replica);
        World.StartIfDown(replica);
    }

    /// <summary>A replica leaves its silo, which may have another one now.</summary>
    public void Leave(SimulatedReplica replica, ReplicaAddress? next)
    {
        // Another process of it may have said so before.
        if (World.Replicas[replica.Number] != replica)
        {
            return;
        }

        var silo = Vacate(replica, replica.Disk);
        if (next is { } member)
        {
            Occupy(silo, member);
        }
    }

    /// <summary>The silo has no replica of the group any more.</summary>
    public SimulatedReplica Vacate(SimulatedReplica replica, SimulatedDisk disk)
    {
        replica.IsWanted = false;
        replica.KillProcesses();
        var silo = new SimulatedReplica(replica.Number, silos[replica.Number], replica.Datacenter)
        {
            Id = ReplicaId.None,
            Disk = disk,
            HomeStore = disk.Identity.StoreId,
            Clock = replica.Clock,
            Machine = replica.Machine,
        };
        World.Replace(silo);
        return silo;
    }

    /// <summary>Takes a step that may change the members, in the process of the leader.</summary>
    public async Task<JoinReply> ChangeAsync(ReplicaProcess leader, Func<Task<JoinReply>> step)
    {
        changing.Add(leader);
        try
        {
            var reply = await step();
            World.Conversation.Tell($"{leader} answers {reply.Outcome}: {reply.Detail}");
            return reply;
        }
        finally
        {
            changing.Remove(leader);
        }
    }

    /// <summary>What is left to do when the faults have ended: null when every seat has one voter, on the store that is its home.</summary>
    public string? DescribeUnfinished(GroupConfiguration configuration)
    {
        var register = new ReplicaHomes(Ring.Now);
        foreach (var seat in Descriptor.Places.Select(static place => ReplicaAddress.Of(Shard, place)))
        {
            // The ring answers at once.
            if (register.GetHomeAsync(seat.ToString()).GetAwaiter().GetResult() is not { } home)
            {
                return $"{seat} has no home";
            }

            if (home.MovesTo is not null)
            {
                return $"{seat} still moves to store {home.MovesTo}";
            }

            if (World.Replicas.FirstOrDefault(replica =>
                replica.Id is { IsNone: false } id && configuration.IsVoter(id) && replica.Address.Seat() == seat)
                is not { } voter)
            {
                return $"{seat} has no voter that is left: {configuration}";
            }

            if (voter.Disk.Identity.StoreId != home.StoreId || voter.Address.Turn() != home.Turn)
            {
                return $"{voter} has the vote of {seat}, but the ring names store {home.StoreId} and turn {home.Turn}";
            }
        }

        return configuration.Members.Length != Descriptor.Places.Length ? $"the group has other members than its seats: {configuration}"
            : World.Replicas.FirstOrDefault(replica => replica.IsWanted && !configuration.Contains(replica.Id)) is { } left
                ? $"{left} has not gone: {left.Process?.Pump?.Status}"
            : null;
    }

    // The simulated ring never forgets a home, like one with three replicas.
    private static RingSnapshot WithoutIntroductions(RingSnapshot ring) => ring with
    {
        Members = Silos,
        RingShard = new(ShardId.Ring.Keyspace, 1, [DatacenterAt(0), DatacenterAt(1), DatacenterAt(2)]),
    };

    // Without late founders, the group was founded before the run begins, and the ring knows it.
    private void Register()
    {
        var register = new ReplicaHomes(Ring.Now);
        foreach (var replica in World.Replicas)
        {
            var storeId = replica.Disk.Identity.StoreId;
            register.RegisterAsync(NameOf(replica), storeId, true, static _ => Task.FromResult(true)).GetAwaiter().GetResult();
            if (!replica.Id.IsNone && LateFounders is null)
            {
                Seat(replica);
                register.ClaimAsync(replica.Address.ToString(), storeId, true, []).GetAwaiter().GetResult();
            }
        }
    }
}

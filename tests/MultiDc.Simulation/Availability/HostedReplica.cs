using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas;
using MultiDc.Server.Serving;
using MultiDc.Storage;

namespace MultiDc.Simulation.Availability;

/// <summary>Takes the place of a replica's grain: it connects the product's pump and request handling to a simulated silo.</summary>
internal sealed class HostedReplica : IDisposable
{
    private static readonly TimeSpan LeasesPatience = TimeSpan.FromSeconds(2);

    private readonly AvailabilityWorld world;
    private readonly ShardGroup group;
    private readonly GroupMembers members;
    private readonly ReplicaActivation activation;
    private readonly Guid openingId;
    private IReplicaStorage storage = null!;

    public HostedReplica(AvailabilityWorld world, ShardGroup group, ReplicaPlace place, Silo silo)
    {
        this.world = world;
        this.group = group;
        Silo = silo;
        Address = ReplicaAddress.Of(group.Shard, place);
        Id = GroupMembers.IdOf(place);
        openingId = world.NextGuid();
        members = new(group.Keyspace.Places, group.Keyspace.Witnesses);

        // Replicas never move here and nobody logs in, so the services for that are absent.
        activation = new(
            Address, static () => { }, silo.View, null!, null!, null!, null!, null!, silo.Machine, NullLogger<ReplicaActivation>.Instance);
        Requests = new(Address, activation, silo.View, silo.Machine, silo.Requests, silo.Owners);
    }

    public Silo Silo { get; }

    public ReplicaAddress Address { get; }

    public ReplicaId Id { get; }

    public ClientRequests Requests { get; }

    public RunningReplica? Running => activation.Running;

    public PumpStatus? Status => Silo.Machine.IsKilled ? null : Running?.Pump.Status;

    /// <summary>Opens its storage, and presents the opening to the other replicas.</summary>
    public async Task OpenAsync()
    {
        storage = (await Silo.Store.OpenAsync(new(Address.ToString()), new(members.Configuration)))!;
        foreach (var peer in group.Replicas.Where(peer => peer != this))
        {
            await peer.Silo.Judge.JudgeAsync(Address, new(Silo.Store.Identity.StoreId, storage.Epoch.Value, openingId, 0, 0, 0, 0));
        }
    }

    public async Task RunAsync()
    {
        var pump = new ReplicaPump(CreateSetup());
        pump.Start(Silo.Machine.Scheduler, Silo);
        var calls = new TransactionCalls(Silo, group.Keyspace);
        activation.Run(new(Address, pump, members, Silo.Judge, peers: null!, Silo.Machine, world.Metrics, world.Logger)
        {
            Transactions = new(new(group.Shard.Number, pump, calls, new(), Silo.Machine, world.Random.NextFraction, world.Metrics)),
        });
        var stop = await pump.Completion;
        activation.EndRun();
        if (!Silo.Disk.Device.IsFull)
        {
            world.Report("NoCrash", $"{this} has stopped: {stop}");
        }
    }

    /// <summary>The part of the answer of <see cref="StatusRequests"/> that routers read.</summary>
    public ReplicaStatus GetStatus() => new(
        $"{Address}", $"{Silo}", activation.Phase, "", $"{Status?.Role}", Status?.Term.Value ?? 0, Status?.Leader?.Datacenter, 0, 0, 0, 0)
    {
        LeaderOrdinal = Status?.Leader?.Ordinal ?? 0,
        HearsLeader = Status is { HeardLeader: not null, IsQuiesced: false },
    };

    public void Dispose() => activation.Dispose();

    public override string ToString() => Address.ToString();

    private ReplicaPumpSetup CreateSetup() => new()
    {
        Sender = new(Address, Silo.Store.Identity.StoreId, storage.Epoch, openingId)
        {
            Member = new GroupMember(Address, Id).ToWire(),
            Members = members,
            AnswersProbes = storage.CanBeReadAnywhere,
        },
        Members = members,
        Range = group.Keyspace.RangeOf(group.Shard.Number),
        Node = ReplicaPumpFactory.NodeOptionsOf(Address, Silo.Settings),
        Options = ReplicaPumpFactory.PumpOptionsOf(storage, Silo.Settings),
        Storage = storage,
        Transport = Silo.Transport,
        Random = world.Random,
        Time = Silo.Machine,
        Metrics = world.Metrics,
        Logger = world.Logger,
        AskAboutLeases = AskAboutLeasesAsync,
        RefillBudget = new(64 * 1024 * 1024, world.Metrics),
        RefillRate = new(Silo.Settings.RefillBytesPerSecond, Silo.Machine, world.Metrics),
        Followers = new(Silo.Quickest, id => group.Find(id).Silo.Store.Identity.StoreId),
        Suspicions = Silo.Health,
        Load = Silo.Load,
        Stamps = Silo.Stamps,
        Probes = Silo.Probes,
        PreferredLeaders = () => Silo.View.LeadersOf(group.Shard.Keyspace),
    };

    private Task<ImmutableArray<RemainingLease>> AskAboutLeasesAsync(ReplicaPlace place, CancellationToken stop)
    {
        var peer = group.Find(GroupMembers.IdOf(place));
        return Silo.Transport.CallAsync(peer.Silo, peer.GetRemainingLeasesAsync, LeasesPatience).WaitAsync(stop);
    }

    private async Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync() =>
        await (Running ?? throw new InvalidOperationException($"{this} is not running")).Pump.GetRemainingLeasesAsync();
}

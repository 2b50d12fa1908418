using System.Runtime.CompilerServices;
using System.Text.Json;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>An activation of a replica as others see it: what it does now, and whether this silo is the right one for it.</summary>
internal sealed partial class ReplicaActivation(
    ReplicaAddress address, Action deactivate, RingView policies, DatacenterSiloChooser chooser, ILocalSiloDetails silo,
    IReplicaLocator homes, ISiloTopology topology, IDatacenterLinks links, TimeProvider time,
    ILogger<ReplicaActivation> logger) : IDisposable
{
    private readonly CancellationTokenSource closing = new();
    private volatile RunningReplica? running;
    private volatile StrongBox<ReplicaAddress>? lastSuccessor;
    private ReplicaPhase phase = ReplicaPhase.Founding;

    /// <summary>An opening of the replica has begun to run.</summary>
    public event Action<RunningReplica>? Started;

    public ReplicaAddress Address => address;

    /// <summary>The replica while it takes part in its group.</summary>
    public RunningReplica? Running => running;

    /// <summary>
    /// <see cref="RunningReplica.Successor"/>, also after the replica has ended. Calls arrive until Orleans deactivates the grain.
    /// </summary>
    public ReplicaAddress? Successor => running is { } replica ? replica.Successor : lastSuccessor?.Value;

    /// <summary>
    /// The name of the <see cref="ReplicaPhase"/>. A replica that is refilled runs before it has its vote. It is joining until then.
    /// </summary>
    public string Phase => JsonNamingPolicy.CamelCase.ConvertName(
        (phase == ReplicaPhase.Running && running?.IsVoter == false ? ReplicaPhase.Joining : phase).ToString());

    /// <summary>What the replica waits for, or why it stopped.</summary>
    public string Detail { get; private set; } = "";

    /// <summary>Cancelled when the activation ends.</summary>
    public CancellationToken Closing => closing.Token;

    /// <summary>True if the ring has dropped the replica's keyspace.</summary>
    public bool IsDropped => policies.HasDropped(address.Shard.Keyspace);

    /// <summary>True if the keyspace can still be restored, so that the replica may run here again.</summary>
    public bool MayReturn => !policies.Ring.HasErased(address.Shard.Keyspace);

    /// <summary>What this silo knows of the ring.</summary>
    public RingView View => policies;

    /// <summary>What to say then.</summary>
    public KeyspaceDropped Drop => new($"keyspace '{Names.KeyspaceOf(address.Shard.Keyspace)}' was dropped");

    /// <summary>Not null if the replica's keyspace has registers.</summary>
    public NoSuchReplica? Absence => !policies.Ring.HasRegistersAs(address.Shard.Keyspace) ? null
        : new($"keyspace '{Names.KeyspaceOf(address.Shard.Keyspace)}' has registers, so it has no Raft replicas");

    /// <summary>Tells a caller why the replica does not serve.</summary>
    public ReadRejected NotServed =>
        Absence is { } absence ? new(RejectionReason.InvalidArgument, absence.Detail)
        : IsDropped || (phase == ReplicaPhase.Dropped && !policies.Ring.TryGetGroup(address.Shard.Keyspace, out _))
        ? new(RejectionReason.UnknownKeyspace, Drop.Detail)
        : new(RejectionReason.NotReady, $"replica {address} is {Phase}{(Detail.Length > 0 ? ": " : "")}{Detail}");

    public void Enter(ReplicaPhase next, string detail = "") => (phase, Detail) = (next, detail);

    public void Run(RunningReplica replica)
    {
        running = replica;
        Enter(ReplicaPhase.Running);
        Started?.Invoke(replica);
    }

    public void EndRun()
    {
        lastSuccessor = Successor is { } successor ? new(successor) : null;
        running = null;
    }

    /// <summary>Lets Orleans deactivate the grain.</summary>
    public void Deactivate() => deactivate();

    /// <summary>Waits, unless the activation ends.</summary>
    public Task PauseAsync(TimeSpan pause) => Task.Delay(pause, time, closing.Token);

    /// <summary>Ends the activation if the replica belongs on another silo of the datacenter. Asks these silos again.</summary>
    public ValueTask<bool> StepAsideIfElsewhereAsync() => StepAsideAsync(chooser.IsElsewhereAsync(address.ToString(), silo.SiloAddress));

    /// <summary>Like <see cref="StepAsideIfElsewhereAsync"/>, but asks no silo while the datacenter has the same ones.</summary>
    public ValueTask<bool> StepAsideIfMovedAsync() => StepAsideAsync(chooser.HasMovedAsync(address.ToString(), silo.SiloAddress));

    /// <summary>Tells all silos to forget where the replica was.</summary>
    public void TellPlace() => _ = homes.ForgetPlaceAsync(
        [.. links.Datacenters.SelectMany(topology.SilosOf)], address.Seat().ToString());

    public Task CloseAsync() => closing.CancelAsync();

    public void Dispose() => closing.Dispose();

    private async ValueTask<bool> StepAsideAsync(ValueTask<bool> isElsewhere)
    {
        if (!await isElsewhere)
        {
            return false;
        }

        Enter(ReplicaPhase.Stopped, "it belongs on another silo");
        LogSteppedAside(logger, address);
        deactivate();
        return true;
    }

    [LoggerMessage(1063, LogLevel.Debug, "Replica {Replica} was activated here, but belongs on another silo")]
    private static partial void LogSteppedAside(ILogger logger, ReplicaAddress replica);
}

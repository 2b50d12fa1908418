using System.Collections.Immutable;

namespace MultiDc.Grains;

/// <summary>
/// What operators change about the silos of a datacenter. The grain's key is a datacenter, which forwards requests about others.
/// </summary>
[Alias("MultiDc.IOperatorGrain")]
internal interface IOperatorGrain : IGrainWithStringKey
{
    /// <summary>
    /// Lets the running silos of a datacenter take part in founding a new system. <see cref="OperatorReply.HasChanged"/> is false once they
    /// belong to one. It is safe to repeat the call.
    /// </summary>
    [Alias("AllowBootstrap")]
    Task<OperatorReply> AllowBootstrapAsync(DatacenterId datacenter);

    /// <summary>
    /// Permanently retires the store of a silo that is dead and never comes back. The other silos of its datacenter take its replicas over.
    /// Nothing is written if that is not possible now. It is safe to repeat the call.
    /// </summary>
    /// <param name="datacenter">The datacenter of the silo.</param>
    /// <param name="silo">Its name. For a silo that was never registered: the id of its store.</param>
    [Alias("ForgetSilo")]
    Task<ForgetSiloReply> ForgetSiloAsync(DatacenterId datacenter, string silo);

    /// <summary>
    /// Permanently removes a silo that was drained and has no replicas any more. It may still run, but gets none again. Nothing is written
    /// if it has replicas. It is safe to repeat the call.
    /// </summary>
    /// <param name="datacenter">The datacenter of the silo.</param>
    /// <param name="silo">Its name.</param>
    [Alias("RemoveSilo")]
    Task<ForgetSiloReply> RemoveSiloAsync(DatacenterId datacenter, string silo);

    /// <summary>
    /// Begins to move a replica to another silo of its datacenter. Clients notice nothing: the replica keeps its address. It is safe to
    /// repeat the call.
    /// </summary>
    /// <param name="replica">The replica, such as <c>orders/3@east</c>.</param>
    /// <param name="silo">The name of the silo.</param>
    [Alias("MoveReplica")]
    Task<OperatorReply> MoveReplicaAsync(string replica, string silo);

    /// <summary>Lets all replicas leave a silo, or ends that. Nothing is written if the other silos cannot take them.</summary>
    /// <param name="datacenter">The datacenter of the silo.</param>
    /// <param name="silo">Its name.</param>
    /// <param name="isLeaving">True if the replicas shall leave it. False if it shall have its share again.</param>
    [Alias("DrainSilo")]
    Task<OperatorReply> DrainSiloAsync(DatacenterId datacenter, string silo, bool isLeaving);

    /// <summary>Returns how the replicas of a datacenter are spread over its silos, and what moves.</summary>
    [Alias("GetBalance")]
    Task<BalanceReport> GetBalanceAsync(DatacenterId datacenter);

    /// <summary>Changes how the replicas of a datacenter are balanced.</summary>
    [Alias("AlterBalance")]
    Task<OperatorReply> AlterBalanceAsync(DatacenterId datacenter, BalanceChange change);

    /// <summary>
    /// Begins to give the shards of a keyspace more or fewer replicas, or replicas in other datacenters. Clients notice nothing. Nothing is
    /// written if that is not possible now. It is safe to repeat the call.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="datacenters">The datacenters where the number of replicas changes. The others keep theirs.</param>
    /// <param name="replicas">The number of replicas that each shard shall have there, in the same order. Zero: none.</param>
    [Alias("AlterReplicas")]
    Task<OperatorReply> AlterReplicasAsync(string keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas);

    /// <summary>
    /// The same for all keyspaces, and for the register of keyspaces and silos. Either all of them begin to change, or nothing is written.
    /// </summary>
    /// <param name="datacenters">The datacenters where the number of replicas changes.</param>
    /// <param name="replicas">The number of replicas that each shard shall have there, in the same order.</param>
    [Alias("AlterAllReplicas")]
    Task<OperatorReply> AlterAllReplicasAsync(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas);

    /// <summary>Returns how far the shards of a keyspace are with their new replicas.</summary>
    /// <param name="keyspace">The keyspace.</param>
    [Alias("GetReplicaChange")]
    Task<ReplicaChangeReport> GetReplicaChangeAsync(string keyspace);

    /// <summary>
    /// Adds a datacenter to the running system. All silos connect to it, and keyspaces can have replicas there. Nothing is written if
    /// something is missing. It is safe to repeat the call.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="gateways">The gateways of its Orleans cluster, as <c>host:port</c>.</param>
    /// <param name="orleansClusterId">The Orleans <c>ClusterId</c> of its cluster. Null: its name.</param>
    /// <param name="orleansServiceId">The Orleans <c>ServiceId</c> of its cluster. Null: the name of the system.</param>
    [Alias("AddDatacenter")]
    Task<OperatorReply> AddDatacenterAsync(
        string name, ImmutableArray<string> gateways, string? orleansClusterId, string? orleansServiceId);

    /// <summary>
    /// Removes a datacenter that <see cref="AddDatacenterAsync"/> has added. Nothing is written if a keyspace has replicas there.
    /// </summary>
    /// <param name="name">Its name.</param>
    [Alias("RemoveDatacenter")]
    Task<OperatorReply> RemoveDatacenterAsync(string name);

    /// <summary>
    /// Begins to move all replicas of a datacenter to another one, with the register of keyspaces and silos. Nothing is written if that is
    /// not possible now. It is safe to repeat the call.
    /// </summary>
    /// <param name="name">The datacenter that the replicas leave.</param>
    /// <param name="successor">The datacenter that gets as many.</param>
    [Alias("ReplaceDatacenter")]
    Task<OperatorReply> ReplaceDatacenterAsync(string name, string successor);

    /// <summary>
    /// Drops a keyspace, so that it can be restored for a day. Otherwise it does what <see cref="IRingGrain.DropKeyspaceAsync"/> does, and
    /// returns the same. Nothing is dropped if a silo is too old to keep the data.
    /// </summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="incarnation">The incarnation of the keyspace. Null: the one that exists.</param>
    [Alias("DropKeyspace")]
    Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation);

    /// <summary>Brings a dropped keyspace back, with all acknowledged writes. Rejected if another keyspace has its name now.</summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="drop">See <see cref="Ring.DroppedKeyspace.DroppedIn"/>. Null: there must be only one with this name.</param>
    [Alias("RestoreKeyspace")]
    Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop);

    /// <summary>Permanently erases a dropped keyspace before its time is over.</summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="drop">See <see cref="Ring.DroppedKeyspace.DroppedIn"/>. Null: there must be only one with this name.</param>
    [Alias("EraseKeyspace")]
    Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop);
}

/// <summary>How far the shards of a keyspace are with their new replicas.</summary>
/// <param name="Failure">Why nothing else is known. Otherwise null.</param>
/// <param name="Keyspace">The keyspace. Null if nothing is known.</param>
/// <param name="Waiting">The shards that do not have their replicas yet, and what they wait for.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaChangeReport")]
internal sealed record ReplicaChangeReport(
    [property: Id(0)] WriteResult? Failure, [property: Id(1)] Ring.KeyspaceDescriptor? Keyspace,
    [property: Id(2)] ImmutableArray<WaitingShard> Waiting);

/// <summary>A shard that does not have its new replicas yet.</summary>
/// <param name="Shard">Its number.</param>
/// <param name="Detail">What it waits for.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WaitingShard")]
internal sealed record WaitingShard([property: Id(0)] int Shard, [property: Id(1)] string Detail);

/// <summary>The answer to a request of an operator.</summary>
/// <param name="Failure">Why it has not happened, or is not known to have. Null if it has.</param>
/// <param name="HasChanged">False if there was nothing to change.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.OperatorReply")]
internal sealed record OperatorReply([property: Id(0)] WriteResult? Failure, [property: Id(1)] bool HasChanged)
{
    /// <summary>Why the request, although it is done, falls short of its aim. Null if it does not.</summary>
    [Id(2)]
    public string? Warning { get; init; }
}

/// <summary>A change of how replicas are balanced. What is null stays as it is.</summary>
/// <param name="IsOn">True if replicas shall be spread evenly over the silos. Those on silos that leave move in any case.</param>
/// <param name="MovesAtOnce">The number of replicas of the datacenter that may move at the same time.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BalanceChange")]
internal sealed record BalanceChange([property: Id(0)] bool? IsOn, [property: Id(1)] int? MovesAtOnce)
{
    /// <summary>
    /// How many bytes per second each silo of the datacenter may send when it copies replicas. It applies at once, also to copies that are
    /// under way. 0: as in the silos' configuration.
    /// </summary>
    [Id(2)]
    public long? BytesPerSecond { get; init; }
}

/// <summary>How the replicas of a datacenter are spread over its silos.</summary>
/// <param name="Failure">Why nothing else is known. Otherwise null.</param>
/// <param name="IsOn">True if replicas are spread evenly over the silos. Those on silos that leave move in any case.</param>
/// <param name="MovesAtOnce">The number of replicas that may move at the same time.</param>
/// <param name="Silos">The silos, by name.</param>
/// <param name="Moves">The replicas that move now.</param>
/// <param name="Later">The number of replicas that will move later.</param>
/// <param name="Stuck">What cannot move now, and why.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BalanceReport")]
internal sealed record BalanceReport(
    [property: Id(0)] WriteResult? Failure, [property: Id(1)] bool IsOn, [property: Id(2)] int MovesAtOnce,
    [property: Id(3)] ImmutableArray<SiloShare> Silos, [property: Id(4)] ImmutableArray<ReplicaMove> Moves, [property: Id(5)] int Later,
    [property: Id(6)] ImmutableArray<string> Stuck)
{
    /// <summary>How many bytes per second each silo may send when it copies replicas. Null: as in the silos' configuration.</summary>
    [Id(7)]
    public long? BytesPerSecond { get; init; }
}

/// <summary>A silo's part of its datacenter's replicas.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsRunning">True if it runs.</param>
/// <param name="IsLeaving">True if all replicas shall leave it.</param>
/// <param name="Weight">Its weight, compared with other silos.</param>
/// <param name="Replicas">The number of replicas that it has.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloShare")]
internal sealed record SiloShare(
    [property: Id(0)] string Name, [property: Id(1)] bool IsRunning, [property: Id(2)] bool IsLeaving, [property: Id(3)] int Weight,
    [property: Id(4)] int Replicas);

/// <summary>A replica that moves.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="From">The silo that it leaves. Null if no known silo has its store.</param>
/// <param name="To">The silo that it moves to. Null if no known silo has that store.</param>
/// <param name="Detail">How far the move is, or what it waits for.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaMove")]
internal sealed record ReplicaMove(
    [property: Id(0)] string Replica, [property: Id(1)] string? From, [property: Id(2)] string? To, [property: Id(3)] string Detail)
{
    /// <summary>How many bytes of the copy have arrived. Null: none is on its way.</summary>
    [Id(4)]
    public long? CopiedBytes { get; init; }

    /// <summary>The size of the replica in bytes. Null: not counted yet. Asking for it begins to count.</summary>
    [Id(5)]
    public long? TotalBytes { get; init; }

    /// <summary>How long the copy still takes if it goes on as fast as until now. Null: not known.</summary>
    [Id(6)]
    public TimeSpan? TimeLeft { get; init; }
}

/// <summary>The answer to <see cref="IOperatorGrain.ForgetSiloAsync"/>.</summary>
/// <param name="Failure">Why the silo is not forgotten, or not known to be. Null if it is forgotten.</param>
/// <param name="WasForgotten">True if it had been forgotten before, so that nothing was written.</param>
/// <param name="Replicas">The number of replicas that wait for another silo.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ForgetSiloReply")]
internal sealed record ForgetSiloReply(
    [property: Id(0)] WriteResult? Failure, [property: Id(1)] bool WasForgotten, [property: Id(2)] int Replicas)
{
    /// <summary>The answer of a datacenter that has written nothing.</summary>
    public static ForgetSiloReply Rejected(RejectionReason reason, string detail) => new(new Rejected(reason, detail), false, 0);
}

using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Replacements;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Control;

/// <inheritdoc/>
/// <remarks>It keeps nothing, so it does not matter if a datacenter has several.</remarks>
[DatacenterPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class OperatorGrain(
    IDatacenterLinks links, ISiloTopology topology, SiloRetirement retirement, ReplicaMover mover, Balancer balancer,
    ReplicaSetChanger replicaSets, ReplicaHomeClient stores, SiloAuthenticator gate, TimeProvider time)
    : Grain, IOperatorGrain
{
    // What an order advises if its datacenter is down.
    private const string StartSuccessor = ". If it had only this one, start the new one first: it takes the replicas over";
    private const string NotChanged = ", so nothing was changed there. Run the command again when it is back";
    private const string NotListed = ", so its silos are not listed. Run the command again when it is back";

    private static readonly TimeSpan ForwardingPatience = TimeSpan.FromSeconds(8);

    public Task<OperatorReply> AllowBootstrapAsync(DatacenterId datacenter) => AnswerAsync(
        datacenter, NotChanged, AllowBootstrapHereAsync, there => there.AllowBootstrapAsync(datacenter), Failed);

    public Task<ForgetSiloReply> ForgetSiloAsync(DatacenterId datacenter, string silo) => AnswerAsync(
        datacenter, StartSuccessor, () => retirement.ForgetAsync(silo), there => there.ForgetSiloAsync(datacenter, silo),
        static failure => new(failure, false, 0));

    public Task<ForgetSiloReply> RemoveSiloAsync(DatacenterId datacenter, string silo) => AnswerAsync(
        datacenter, NotChanged, () => retirement.RemoveAsync(silo), there => there.RemoveSiloAsync(datacenter, silo),
        static failure => new(failure, false, 0));

    public Task<OperatorReply> MoveReplicaAsync(string replica, string silo) =>
        ReplicaAddress.TryParse(replica, out var seat) && seat.IsSeat()
        ? AnswerAsync(
            seat.Datacenter, NotChanged, () => mover.MoveAsync(seat, silo), there => there.MoveReplicaAsync(replica, silo), Failed)
        : Task.FromResult(Failed(new Rejected(RejectionReason.InvalidArgument,
            $"'{replica}' is not a valid replica name, as in orders/3@east")));

    public Task<OperatorReply> DrainSiloAsync(DatacenterId datacenter, string silo, bool isLeaving) => AnswerAsync(
        datacenter, NotChanged, () => balancer.DrainAsync(silo, isLeaving), there => there.DrainSiloAsync(datacenter, silo, isLeaving),
        Failed);

    public Task<BalanceReport> GetBalanceAsync(DatacenterId datacenter) => AnswerAsync(
        datacenter, NotListed, balancer.DescribeAsync, there => there.GetBalanceAsync(datacenter),
        static failure => new(failure, false, 0, [], [], 0, []));

    public Task<OperatorReply> AlterBalanceAsync(DatacenterId datacenter, BalanceChange change) => AnswerAsync(
        datacenter, NotChanged, () => balancer.AlterAsync(change), there => there.AlterBalanceAsync(datacenter, change), Failed);

    public Task<OperatorReply> AlterReplicasAsync(
        string keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
        OrderReplicasAsync(keyspace, datacenters, replicas);

    public Task<OperatorReply> AlterAllReplicasAsync(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
        OrderReplicasAsync(null, datacenters, replicas);

    private Task<OperatorReply> OrderReplicasAsync(
        string? keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
        datacenters.Length != replicas.Length || datacenters.Distinct().Count() != datacenters.Length
        ? Task.FromResult(Failed(new Rejected(RejectionReason.InvalidArgument, "each datacenter needs one number of replicas")))
        : Register.AlterReplicasAsync(keyspace, datacenters, replicas, gate.Own);

    public Task<OperatorReply> AddDatacenterAsync(
        string name, ImmutableArray<string> gateways, string? orleansClusterId, string? orleansServiceId) =>
        Register.AddDatacenterAsync(new(new(name), gateways, orleansClusterId, orleansServiceId), gate.Own);

    public Task<OperatorReply> RemoveDatacenterAsync(string name) => Register.RemoveDatacenterAsync(new(name), gate.Own);

    public Task<OperatorReply> ReplaceDatacenterAsync(string name, string successor) =>
        Register.ReplaceDatacenterAsync(new(name), new(successor), gate.Own);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        Register.DropKeyspaceAsync(keyspace, incarnation, gate.Own);

    public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop) =>
        Register.RestoreKeyspaceAsync(keyspace, drop, gate.Own);

    public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop) => Register.EraseKeyspaceAsync(keyspace, drop, gate.Own);

    public async Task<ReplicaChangeReport> GetReplicaChangeAsync(string keyspace)
    {
        return await FindAsync(keyspace) is not { } found
            ? new(new Rejected(RejectionReason.UnknownKeyspace, $"this datacenter knows no keyspace '{keyspace}'"), null, [])
            : new(null, found, !found.IsChangingReplicas ? [] : [
                .. (await replicaSets.ContinueAsync(found)).Select(static shard => new WaitingShard(shard.Key.Number, shard.Value))]);
    }

    // Any of the silos may get the ring's replica.
    private async Task<OperatorReply> AllowBootstrapHereAsync()
    {
        var areMembers = await Task.WhenAll(topology.SilosOf(links.Local).Select(stores.AllowBootstrapAsync));
        return new(null, HasChanged: !areMembers.Contains(true));
    }

    private async Task<KeyspaceDescriptor?> FindAsync(string keyspace) =>
        await GrainFactory.GetGrain<IRingGrain>(links.Local.Value).GetSnapshotAsync(default) is { } ring
        && (ring.TryGetKeyspace(keyspace, out var found) || ring.TryGetGroup(keyspace, out found)) ? found : null;

    private IHomeRegisterGrain Register => GrainFactory.GetGrain<IHomeRegisterGrain>(links.Local.Value);

    private static OperatorReply Failed(WriteResult failure) => new(failure, false);

    // Every datacenter changes itself. The others only forward requests to it.
    private async Task<TReply> AnswerAsync<TReply>(
        DatacenterId datacenter, string advice, Func<Task<TReply>> answer, Func<IOperatorGrain, Task<TReply>> forward,
        Func<WriteResult, TReply> fail)
    {
        if (datacenter == links.Local)
        {
            return await answer();
        }

        if (!links.TryGetLink(datacenter, out var link))
        {
            return fail(new Rejected(
                RejectionReason.UnknownDatacenter,
                $"there is no datacenter '{datacenter}'; there are {string.Join(", ", links.Datacenters.Order())}"));
        }

        IOperatorGrain? there;
        try
        {
            var isEmpty = link is SameClusterLink && topology.SilosOf(datacenter).Count == 0;
            if (isEmpty || !link.IsUp || !link.TryGetGrain(datacenter.Value, out there))
            {
                return fail(new Rejected(RejectionReason.Unavailable, $"no silo of datacenter {datacenter} answers{advice}"));
            }
        }
        catch (ArgumentException)
        {
            return fail(new Rejected(RejectionReason.Unavailable, $"the silos of datacenter {datacenter} are not ready"));
        }

        try
        {
            return await forward(there).WaitAsync(ForwardingPatience, time);
        }
        catch (Exception exception)
        {
            return fail(new Unknown($"datacenter {datacenter} did not answer: {exception.Message}"));
        }
    }
}

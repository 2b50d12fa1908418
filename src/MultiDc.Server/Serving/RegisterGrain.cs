using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Registers;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own. So a request depends on no other silo than the client's gateway.</remarks>
[NearbyPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class RegisterGrain(Proposer proposer, AcceptorLinks acceptors, AccessGate gate, IDatacenterLinks links)
    : Grain, IRegisterGrain
{
    // Orleans gives up a call after 30 s.
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromSeconds(25);

    public async Task<ReadResult> ReadAsync(string group, ReadOnlyMemory<byte> key, TimeSpan timeout)
    {
        var (keyspace, refusal) = Admit(
            group, rights => OperationRights.Find(rights, AccessRight.Read, key), _ => RegisterLimits.DescribeKeyProblem(key.Span));
        return keyspace is null
            ? new ReadRejected(refusal!.Reason, refusal.Detail)
            : RestoreGate.FindRefusal(keyspace, key.Span) ?? await proposer.ReadAsync(keyspace, key, links.Local, Limit(timeout));
    }

    public async Task<WriteResult> WriteAsync(string group, WriteOperation operation, TimeSpan timeout)
    {
        var (keyspace, refusal) = Admit(
            group, rights => OperationRights.FindMissing(rights, operation),
            found => OperationLimits.DescribeProblem(operation) ?? found.DescribeProblem(operation));
        return keyspace is null
            ? refusal!
            : RestoreGate.FindRefusal(keyspace, operation) ?? await proposer.WriteAsync(keyspace, operation, Limit(timeout));
    }

    public async Task<ScanReply> ListKeysAsync(string group, ReadOnlyMemory<byte>? after)
    {
        var (keyspace, refusal) = Admit(
            group, static rights => OperationRights.Find(rights, AccessRight.Read, ReadOnlyMemory<byte>.Empty),
            _ => after is { } last ? RegisterLimits.DescribeKeyProblem(last.Span) : null);
        if (RestoreGate.FindRefusal(keyspace, ReadOnlySpan<byte>.Empty) is { } closed)
        {
            return new([], false, closed);
        }

        return keyspace is null
            ? new([], false, new(refusal!.Reason, refusal.Detail)) : await AcceptorPages.ListKeysAsync(acceptors, keyspace, after);
    }

    private (KeyspaceDescriptor? Keyspace, Rejected? Refusal) Admit(
        string group, Func<KeyspaceRights, MissingRight?> findMissing, Func<KeyspaceDescriptor, string?> describeProblem)
    {
        if (gate.IsOn)
        {
            var (caller, name) = (gate.Identify(null) with { Source = ClientAddresses.CurrentSource }, Names.KeyspaceOf(group));
            var rights = gate.RightsOf(caller, name) ?? KeyspaceRights.None;
            if (findMissing(rights) is { } missing
                && gate.Refuse(caller, missing.Describe(name), missing.Right, name, rights) is { } denial)
            {
                return (null, denial);
            }
        }

        return proposer.Find(group) is not { } keyspace ? (null, proposer.DescribeAbsence(group))
            : describeProblem(keyspace) is { } problem ? (null, new(RejectionReason.InvalidArgument, problem))
            : keyspace.Datacenters.Count(IsUp) <= keyspace.Datacenters.Length / 2
                ? (null, new(RejectionReason.Unavailable, $"datacenter {links.Local} reaches no majority of the acceptors"))
            : (keyspace, null);
    }

    // Without a majority the answer comes at once, so that the client can ask another datacenter.
    private bool IsUp(DatacenterId datacenter) => links.TryGetLink(datacenter, out var link) && link.IsUp;

    private static TimeSpan Limit(TimeSpan timeout) => TimeSpan.FromTicks(Math.Clamp(timeout.Ticks, 0, LongestTimeout.Ticks));
}

using System.Collections.Immutable;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using Orleans.Runtime;

namespace MultiDc.Client.Identity;

/// <summary>
/// Sends the ticket with calls that have no request record, in Orleans' request context. If the silo wants another login, the call is
/// repeated once with a new ticket: nothing has changed before the refusal.
/// </summary>
internal static class TicketContext
{
    public static async Task<T> ShowAsync<T>(ITicketSource tickets, Func<Task<T>> ask)
    {
        var ticket = await tickets.GetAsync(CancellationToken.None).ConfigureAwait(false);
        var result = await AskAsync(ticket, ask).ConfigureAwait(false);
        if (!WantsLogin(result))
        {
            return result;
        }

        var renewal = await tickets.RenewAsync(ticket, CancellationToken.None).ConfigureAwait(false);
        if (renewal.Ticket is { } another)
        {
            return await AskAsync(another, ask).ConfigureAwait(false);
        }

        return renewal.Problem is { } problem ? (T)Explain(result!, problem, renewal.IsFinal) : result;
    }

    // The context of an asynchronous method ends with it, so the caller's other calls do not carry the ticket.
    private static async Task<T> AskAsync<T>(byte[]? ticket, Func<Task<T>> ask)
    {
        if (ticket is not null)
        {
            RequestContext.Set(IAccessGrain.TicketKey, ticket);
        }

        return await ask().ConfigureAwait(false);
    }

    // Every user may see how a replica is.
    private static bool WantsLogin(object? result) =>
        result is ReplicaStatus { State: ReplicaStatus.Denied } or CallerReport { User.Length: 0 }
            or ReadRejected { Reason: RejectionReason.LoginRequired } or ScanReply { Rejection.Reason: RejectionReason.LoginRequired }
        || FailureOf(result) is Rejected { Reason: RejectionReason.LoginRequired };

    private static WriteResult? FailureOf(object? result) => result switch
    {
        WriteResult outcome => outcome,
        OperatorReply reply => reply.Failure,
        ForgetSiloReply reply => reply.Failure,
        BalanceReport report => report.Failure,
        ReplicaChangeReport report => report.Failure,
        RebuildReport report => report.Failure,
        SplitReport report => report.Failure,
        RoleReport report => report.Failure,
        TokenReport report => report.Failure,
        _ => null,
    };

    // The silo knows only that there is no login, but not why.
    private static object Explain(object result, string problem, bool isFinal)
    {
        var refusal = new Rejected(isFinal ? RejectionReason.LoginRequired : RejectionReason.Unavailable, problem);
        return result switch
        {
            WriteResult => refusal,
            ReadResult => new ReadRejected(refusal.Reason, problem),
            OperatorReply reply => reply with { Failure = refusal },
            ForgetSiloReply reply => reply with { Failure = refusal },
            BalanceReport report => report with { Failure = refusal },
            ReplicaChangeReport report => report with { Failure = refusal },
            RebuildReport report => report with { Failure = refusal },
            SplitReport report => report with { Failure = refusal },
            ScanReply page => page with { Rejection = new(refusal.Reason, problem) },
            RoleReport report => report with { Failure = refusal },
            TokenReport report => report with { Failure = refusal },
            ReplicaStatus status => status with { State = isFinal ? status.State : "unreachable", Detail = problem },
            CallerReport report => report with { Problem = problem },
            _ => result,
        };
    }
}

/// <summary>The ring, with the caller's ticket.</summary>
internal sealed class TicketedRing(IRingGrain inner, ITicketSource tickets) : IRingGrain
{
    // Needs no ticket. But a client reads the ring before all else, and again and again. So it logs in meanwhile, if it has not yet.
    public Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan)
    {
        _ = tickets.GetAsync(CancellationToken.None).AsTask();
        return inner.GetSnapshotAsync(newerThan);
    }

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace) => Ask(() => inner.CreateKeyspaceAsync(keyspace));

    public Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace) => Ask(() => inner.DefineKeyspaceAsync(keyspace));

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) =>
        Ask(() => inner.AlterKeyspaceAsync(keyspace, change));

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        Ask(() => inner.DropKeyspaceAsync(keyspace, incarnation));

    private Task<T> Ask<T>(Func<Task<T>> ask) => TicketContext.ShowAsync(tickets, ask);
}

/// <summary>What operators ask, with the caller's ticket.</summary>
internal sealed class TicketedOperator(IOperatorGrain inner, ITicketSource tickets) : IOperatorGrain
{
    public Task<OperatorReply> AllowBootstrapAsync(DatacenterId datacenter) => Ask(() => inner.AllowBootstrapAsync(datacenter));

    public Task<ForgetSiloReply> ForgetSiloAsync(DatacenterId datacenter, string silo) =>
        Ask(() => inner.ForgetSiloAsync(datacenter, silo));

    public Task<OperatorReply> MoveReplicaAsync(string replica, string silo) => Ask(() => inner.MoveReplicaAsync(replica, silo));

    public Task<OperatorReply> DrainSiloAsync(DatacenterId datacenter, string silo, bool isLeaving) =>
        Ask(() => inner.DrainSiloAsync(datacenter, silo, isLeaving));

    public Task<BalanceReport> GetBalanceAsync(DatacenterId datacenter) => Ask(() => inner.GetBalanceAsync(datacenter));

    public Task<OperatorReply> AlterBalanceAsync(DatacenterId datacenter, BalanceChange change) =>
        Ask(() => inner.AlterBalanceAsync(datacenter, change));

    public Task<OperatorReply> AlterReplicasAsync(
        string keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
        Ask(() => inner.AlterReplicasAsync(keyspace, datacenters, replicas));

    public Task<OperatorReply> AlterAllReplicasAsync(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
        Ask(() => inner.AlterAllReplicasAsync(datacenters, replicas));

    public Task<ReplicaChangeReport> GetReplicaChangeAsync(string keyspace) => Ask(() => inner.GetReplicaChangeAsync(keyspace));

    public Task<OperatorReply> AddDatacenterAsync(
        string name, ImmutableArray<string> gateways, string? orleansClusterId, string? orleansServiceId) =>
        Ask(() => inner.AddDatacenterAsync(name, gateways, orleansClusterId, orleansServiceId));

    public Task<OperatorReply> RemoveDatacenterAsync(string name) => Ask(() => inner.RemoveDatacenterAsync(name));

    public Task<OperatorReply> ReplaceDatacenterAsync(string name, string successor) =>
        Ask(() => inner.ReplaceDatacenterAsync(name, successor));

    public Task<ForgetSiloReply> RemoveSiloAsync(DatacenterId datacenter, string silo) =>
        Ask(() => inner.RemoveSiloAsync(datacenter, silo));

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        Ask(() => inner.DropKeyspaceAsync(keyspace, incarnation));

    public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop) => Ask(() => inner.RestoreKeyspaceAsync(keyspace, drop));

    public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop) => Ask(() => inner.EraseKeyspaceAsync(keyspace, drop));

    private Task<T> Ask<T>(Func<Task<T>> ask) => TicketContext.ShowAsync(tickets, ask);
}

/// <summary>The usage of silos, with the caller's ticket.</summary>
internal sealed class TicketedUsage(IUsageGrain inner, ITicketSource tickets) : IUsageGrain
{
    public Task<ImmutableArray<SiloUsage>> GetUsageAsync() => TicketContext.ShowAsync(tickets, inner.GetUsageAsync);
}

/// <summary>Logins and rights, with the caller's ticket.</summary>
internal sealed class TicketedAccess(IAccessGrain inner, ITicketSource tickets) : IAccessGrain
{
    public Task<LoginChallenge> BeginLoginAsync() => inner.BeginLoginAsync();

    public Task<LoginReply> LoginAsync(LoginRequest request) => inner.LoginAsync(request);

    public Task<CallerReport> DescribeCallerAsync() => Ask(inner.DescribeCallerAsync);

    public Task<RoleReport> GetRolesAsync() => Ask(inner.GetRolesAsync);

    public Task<OperatorReply> GrantAsync(AccessRole role) => Ask(() => inner.GrantAsync(role));

    public Task<OperatorReply> RevokeAsync(string user, string? keyspace, string? prefix) =>
        Ask(() => inner.RevokeAsync(user, keyspace, prefix));

    private Task<T> Ask<T>(Func<Task<T>> ask) => TicketContext.ShowAsync(tickets, ask);
}

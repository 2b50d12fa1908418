using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Opens sessions, either for a write that has none or as spares.</summary>
internal sealed partial class ShardRouter
{
    private readonly SessionPools sessions = new(time, spares: 5);

    // A lease cannot wait for two slow commits. So renewals have sessions of their own, with spares that are opened in advance.
    private readonly SessionPools renewalSessions = new(time, spares: 3, rotates: true);
    private Action? openSpares;

    // Returns null if the session is open. Otherwise the caller's write was never sent. So it is rejected, and not unknown, even if the
    // shard may have opened the session.
    private static async Task<WriteResult?> OpenAsync(ShardSession session, ShardRequest request, bool hasPriority)
    {
        request.Operation = null;
        var openingId = Guid.NewGuid();
        var end = await request.RunAsync(
            call => call.Grain.OpenSessionAsync(new(call.Timeout) { HasPriority = hasPriority, OpeningId = openingId })
                .WaitAsync(call.Lost),
            static reply => Verdict.OfWrite(reply.Outcome)).ConfigureAwait(false);
        if (end.Reply is { Session: { } id } opened)
        {
            session.Open(id, opened.Proof);
            return null;
        }

        return request.Explain(end.Reply?.Outcome ?? end.WriteResultWithoutReply) is Rejected rejected
            ? AttemptDecision.Conclude(rejected, mayHaveHappened: false)
            : new Rejected(
                request.UnservedReason,
                request.Missing ?? request.Explain($"cannot open a session with shard {request.Shard} within the timeout"));
    }

    [LoggerMessage(3091, LogLevel.Debug, "No spare session was opened with shard {Shard}: {Reason}")]
    private static partial void LogNoSpare(ILogger logger, ShardId shard, object reason);

    private ShardSession TakeSession(in ShardWrite write)
    {
        var now = time.GetTimestamp();
        if (write.Operation is KeepAliveOperation && renewalSessions.Take(write.Shard, write.Replicas, now) is { Id: not null } reserved)
        {
            return reserved;
        }

        return sessions.Take(write.Shard, write.Replicas, now);
    }

    private void ReturnSession(in ShardWrite write, ShardSession session)
    {
        if (write.Operation is not KeepAliveOperation)
        {
            sessions.Return(write.Shard, session);
        }
        else if (session.Id is not null)
        {
            renewalSessions.Return(write.Shard, session);
            OpenSpares(renewalSessions);
        }
    }

    private void OpenSpares() => OpenSpares(sessions);

    private void OpenSpares(SessionPools pools)
    {
        foreach (var (shard, replicas) in pools.BeginSpares())
        {
            _ = Background.Begin(() => OpenSpareAsync(pools, shard, replicas));
        }
    }

    private async Task OpenSpareAsync(SessionPools pools, ShardId shard, IReadOnlyList<ReplicaPlace> replicas)
    {
        var session = new ShardSession();
        try
        {
            var request = NewRequest(shard, replicas, RetryRules.LongestCall, CancellationToken.None, isLimited: false);
            if (await OpenAsync(session, request, hasPriority: false).ConfigureAwait(false) is { } refusal)
            {
                LogNoSpare(logger, shard, refusal);
            }
        }
        catch (ObjectDisposedException exception)
        {
            LogNoSpare(logger, shard, exception.Message);
        }
        finally
        {
            pools.EndSpare(shard, session);
        }
    }
}

using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// The proposals that are not decided yet. A proposal is decided when the entry at its index is applied. If that is another entry, the
/// proposal never happens. The loss of the leadership decides nothing.
/// </summary>
internal sealed class PendingProposals(TimeProvider time, SiloLoad? load)
{
    // A lease renewal cannot overtake the entries before it in the log. With a lease of five seconds, it must finish in less than three.
    private static readonly TimeSpan QueueTarget = TimeSpan.FromSeconds(1.25);

    private readonly Dictionary<ulong, ProposeRequest> byIndex = [];

    // Only the writes of one term. The log may have lost those of earlier terms, so a retry must not wait for them.
    private readonly Dictionary<WriteId, (ProposeRequest Request, long ProposedAt, long BytesInProgress)> writes = [];
    private readonly Dictionary<Guid, ProposeRequest> openings = [];
    private Term writesTerm;
    private long writeBytes;
    private long smallWriteBytes;
    private WriteWindow window = new();

    public int Count => byIndex.Count;

    /// <summary>How long recent writes took from their proposal to their result. Any thread may read it.</summary>
    public TimeSpan TypicalCommit => window.Typical;

    /// <summary>False if a further write would wait too long behind the open ones.</summary>
    public bool HasRoomFor(ProposeRequest request, Term term)
    {
        // Large writes that keep the window full would otherwise take every place that becomes free.
        var hasOwnShare = IsSmall(request) && smallWriteBytes < WriteWindow.AlwaysAllowedBytes;
        return term != writesTerm || hasOwnShare || window.HasRoom(writeBytes);
    }

    /// <summary>Attaches a retry to the open proposal of the same write or session opening. False if this term has none.</summary>
    public bool TryJoin(ProposeRequest retry, Term term)
    {
        if (term != writesTerm || FindOriginal(retry) is not { } original)
        {
            return false;
        }

        // Each retry holds a copy of the value, so only the latest is kept.
        original.Retry?.Complete(new(new Unknown("the write is not committed yet, and a later attempt waits for it")));
        original.Retry = retry;
        return true;
    }

    public void Add(ProposeRequest request)
    {
        var id = request.ProposedAs!.Value;

        // A request of an earlier term may still wait here for the same index, because the log has lost its entry. Other logs may still
        // have it, so its outcome is unknown.
        if (byIndex.Remove(id.Index.Value, out var before))
        {
            before.Complete(new(new Unknown("the leader lost its leadership before the write was committed")));
        }

        byIndex.Add(id.Index.Value, request);
        if (id.Term != writesTerm)
        {
            writesTerm = id.Term;
            ForgetRetryTargets();
            window = new(FindTarget);
        }

        if (request.Write is { } write)
        {
            if (writes.Remove(write, out var earlier))
            {
                CountBytes(earlier.Request, -1);
            }

            CountBytes(request, +1);
            writes.Add(write, (request, time.GetTimestamp(), writeBytes));
        }
        else if (request.OpeningId is { } opening)
        {
            openings[opening] = request;
        }
    }

    public void Settle(LogEntry applied, ApplyResult result)
    {
        if (byIndex.Remove(applied.Index.Value, out var request))
        {
            if (request.Write is { } write && request.ProposedAs!.Value.Term == writesTerm && writes.Remove(write, out var open))
            {
                CountBytes(open.Request, -1);
                var took = time.GetElapsedTime(open.ProposedAt);
                window.Note(took, open.BytesInProgress);
                load?.NoteCommit(took, open.BytesInProgress);
            }
            else if (request.OpeningId is { } opening && request.ProposedAs!.Value.Term == writesTerm)
            {
                openings.Remove(opening);
            }

            request.Complete(request.ProposedAs == applied.Id
                ? result
                : new(new Rejected(RejectionReason.NotLeader, "another leader has overwritten the write in the log")));
        }
    }

    /// <summary>The replica applies nothing more, so the outcome of its proposals stays unknown.</summary>
    public void ForgetAll()
    {
        foreach (var (_, request) in InOrder())
        {
            request.Complete(new(new Unknown("the replica was removed from its group and cannot see whether the write is committed")));
        }

        byIndex.Clear();
        ForgetRetryTargets();
    }

    /// <summary>A snapshot has replaced the entries up to this index, so the outcome of their proposals is unknown.</summary>
    public void ForgetUpTo(LogIndex index)
    {
        ForgetRetryTargets();
        foreach (var (at, request) in InOrder().Where(one => one.Key <= index.Value))
        {
            byIndex.Remove(at);
            request.Complete(new(new Unknown("the replica was rebuilt from a snapshot and cannot see whether the write was committed")));
        }
    }

    public void AbandonAll(PumpStop stop)
    {
        foreach (var (_, request) in InOrder())
        {
            request.Abandon(stop);
        }

        byIndex.Clear();
        ForgetRetryTargets();
    }

    // Several such writes fit into their share at once.
    private static bool IsSmall(ProposeRequest request) => request.WaitingBytes <= WriteWindow.AlwaysAllowedBytes / 8;

    private void CountBytes(ProposeRequest request, int sign)
    {
        var bytes = sign * WriteWindow.SizeOf(request.WaitingBytes);
        writeBytes += bytes;
        smallWriteBytes += IsSmall(request) ? bytes : 0;
    }

    private ProposeRequest? FindOriginal(ProposeRequest retry)
    {
        if (retry.Write is { } write)
        {
            return writes.GetValueOrDefault(write).Request;
        }

        return retry.OpeningId is { } opening ? openings.GetValueOrDefault(opening) : null;
    }

    // A shorter queue does not make a slow disk flush sooner.
    private TimeSpan FindTarget()
    {
        var target = QueueTarget + (2 * (load?.Timer.Read().Flush ?? TimeSpan.Zero));
        return target < WriteWindow.LongestTarget ? target : WriteWindow.LongestTarget;
    }

    private void ForgetRetryTargets()
    {
        writes.Clear();
        writeBytes = 0;
        smallWriteBytes = 0;
        openings.Clear();
    }

    private KeyValuePair<ulong, ProposeRequest>[] InOrder() => [.. byIndex.OrderBy(static one => one.Key)];
}

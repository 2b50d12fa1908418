using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Serving;

/// <summary>
/// Serves watchers from a replica's recent changes. It returns existing changes immediately, and otherwise waits for the next ones. None of
/// this runs on the pump. If nothing changes, the replica proves that it is not cut off (<see cref="StateFreshness"/>), once for all
/// waiting watchers. If it cannot, it sends them to another replica.
/// </summary>
internal sealed class ReplicaWatches(ReplicaAddress address, ReplicaPump pump, StateFreshness freshness, TimeProvider time, ReplicaMetrics metrics)
{
    // Orleans gives up a call after 30 s.
    private static readonly TimeSpan LongestPatience = TimeSpan.FromSeconds(20);

    // Waiting watchers leave when something changes, or soon by themselves.
    private static readonly TimeSpan WaitersRetryAfter = TimeSpan.FromSeconds(1);
    private const int MostBytes = 4 * 1024 * 1024;

    private readonly ChangeHistory history = pump.History;

    /// <summary>The revision after which the shard's log began. A watch after revision zero begins there.</summary>
    public Revision First { get; init; }

    public async Task<WatchReply> WatchAsync(WatchRequest request)
    {
        if (pump.Split is { State.Phase: ShardPhase.Closed, Pause: { } closed } && request.Timeout > TimeSpan.Zero)
        {
            await closed.WaitAsync(request.Timeout < LongestPatience ? request.Timeout / 2 : LongestPatience, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Imports are no changes, so a child's history begins at its opening. Its parent had the changes before.
        var (split, after) = (pump.Split.State, request.After);
        after = split.OpenedAt == 0 ? after is { Value: 0 } ? First : after
            : after?.Value >= First.Value && after?.Value < split.OpenedAt ? new(split.OpenedAt) : after;
        var reply = split.Phase switch
        {
            ShardPhase.Closed => Refusal(request, RejectionReason.NotReady, "a split has not opened the shard yet"),
            ShardPhase.Retired => Drain(request with { After = after }),
            _ => await ServeAsync(request with { After = after }).ConfigureAwait(false),
        };
        if (reply.Rejection is { } rejection)
        {
            Count(rejection.Reason.ToString());
        }
        else if (reply.CompactedTo is not null)
        {
            Count("compacted");
        }

        return request.Filter.TellsTransactions ? reply with { TellsTransactions = true } : reply;
    }

    private WatchReply Drain(WatchRequest request) => request.After is { } after && ReadOn(request, after) is var page && EndsWait(page)
        ? ReplyOf(request, page)
        : new([], request.After ?? default, null, pump.Split.Refusal) { IsDrained = request.After is not null };

    private async Task<WatchReply> ServeAsync(WatchRequest request)
    {
        var begunAt = freshness.Clock.GetTimestamp();
        if (request.Filter.DescribeProblem() is { } problem)
        {
            return Refusal(request, RejectionReason.InvalidArgument, problem);
        }

        if (pump.DescribeWhyNoWatch() is { } why)
        {
            return Refusal(request, RejectionReason.NotReady, why);
        }

        pump.AnnounceWatch(request.Filter);
        var isFirst = request.Patience <= TimeSpan.Zero;
        if (request.After is not { } after || (history.UnsafeResumeFromNow && isFirst))
        {
            return await DescribeWhyTooStaleAsync(request, begunAt).ConfigureAwait(false) is { } tooStale
                ? new([], default, null, tooStale)
                : new([], history.UpTo, null, null);
        }

        var page = ReadOn(request, after);
        if (!isFirst && !EndsWait(page))
        {
            // Refresh early, so that watchers that find nothing need not wait for it.
            if (AgeWithin(request.MaxStaleness / 2) is null)
            {
                _ = freshness.RefreshAsync();
            }

            if (history.TryWait(request.Filter, page.UpTo) is not { } waiter)
            {
                return Refusal(request, RejectionReason.Overloaded, $"{history.Waiting} watchers already wait");
            }

            pump.NoteWatcher();
            page = await WaitAsync(request, page.UpTo, waiter).ConfigureAwait(false);
        }

        if (!EndsWait(page) && !history.IsClosed)
        {
            if (await DescribeWhyTooStaleAsync(request, begunAt).ConfigureAwait(false) is { } tooStale)
            {
                return new([], page.UpTo, null, tooStale);
            }

            page = ReadOn(request, page.UpTo);
        }

        // The next replica may remember less. So the watcher gets what was found, or learns how far nothing has changed.
        return page.Revisions.Count == 0 && pump.DescribeWhyNoWatch() is { } stopped
            ? Refusal(request, RejectionReason.NotReady, stopped) with { UpTo = page.UpTo }
            : ReplyOf(request, page);
    }

    private WatchReply ReplyOf(WatchRequest request, HistoryPage page)
    {
        if (page.MayBeFetched)
        {
            var refusal = Refusal(request, RejectionReason.NotReady, "it is fetching its watch history from other replicas");
            return refusal with { UpTo = page.UpTo, IsFetchingHistory = true };
        }

        return new(page.Revisions, page.UpTo, page.CompactedTo, null);
    }

    private async Task<HistoryPage> WaitAsync(WatchRequest request, Revision after, HistoryWaiter waiter)
    {
        try
        {
            var page = ReadOn(request, after);
            if (!EndsWait(page) && pump.Split.State.Phase != ShardPhase.Retired)
            {
                await waiter.Changed.WaitAsync(request.Patience < LongestPatience ? request.Patience : LongestPatience, time)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                page = ReadOn(request, history.UnchangedUpTo(waiter, page.UpTo));
            }

            return page;
        }
        finally
        {
            history.Leave(waiter);
        }
    }

    // Skips pages without a match, up to the first page with one, or to the end.
    private HistoryPage ReadOn(WatchRequest request, Revision after)
    {
        while (true)
        {
            var page = history.Read(request.Filter, after, Math.Clamp(request.MaxBytes, 1, MostBytes));
            if (EndsWait(page) || page.IsLast)
            {
                return page;
            }

            after = page.UpTo;
        }
    }

    private static bool EndsWait(HistoryPage page) => page.Revisions.Count > 0 || page.CompactedTo is not null;

    private async Task<ReadRejected?> DescribeWhyTooStaleAsync(WatchRequest request, long begunAt)
    {
        // If a request to the leader had begun before this call, it may not prove enough. Then ask once more.
        for (var attempt = 0; attempt < 2 && !IsProven(request, begunAt); attempt++)
        {
            try
            {
                await freshness.RefreshAsync().WaitAsync(request.Timeout, time).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                break;
            }
        }

        return !IsProven(request, begunAt)
            ? new(
                RejectionReason.TooStale,
                $"replica {address} cannot prove that its state was up to date within the last {request.MaxStaleness.TotalSeconds:0.###} s")
            : IsBehind(request) && !pump.Split.State.IsServing ? KeyValueStateMachine.RefusalIn(ShardPhase.Sealed)
            : IsBehind(request) ? new(
                RejectionReason.InvalidArgument,
                $"shard {address.Shard} is at revision {history.UpTo} and has never reached {request.After}: the token belongs to another system")
            : null;
    }

    // If the watcher continues after a revision that this replica has not applied, the replica must prove that the revision never existed.
    // That needs a proof that began after the request.
    private bool IsProven(WatchRequest request, long begunAt) =>
        IsBehind(request) ? freshness.FreshAt is { } freshAt && freshAt >= begunAt && IsBehind(request) : AgeWithin(request.MaxStaleness) is not null;

    private bool IsBehind(WatchRequest request) => request.After is { } after && after.Value > history.UpTo.Value;

    // Null if the state is older, or its age is not known.
    private TimeSpan? AgeWithin(TimeSpan most) =>
        freshness.FreshAt is { } freshAt && freshness.Clock.GetElapsedTime(freshAt) is var age && age <= most ? age : null;

    private WatchReply Refusal(WatchRequest request, RejectionReason reason, string detail) => new([], request.After ?? default, null, new(reason, $"replica {address}: {detail}") { RetryAfter = reason == RejectionReason.Overloaded ? WaitersRetryAfter : null });

    private void Count(string reason) => metrics.WatchesRefused.Add(1, new KeyValuePair<string, object?>("reason", reason));
}

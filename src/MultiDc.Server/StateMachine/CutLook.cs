using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>Answers one look of a <see cref="Cut"/>. Only the changes and intents under the request's prefix count.</summary>
internal static class CutLook
{
    /// <summary>True if the request is a step of a cut instead of an ordinary scan.</summary>
    public static bool IsLook(ScanRequest request) => request.Cut != CutStep.None;

    public static ScanReply Answer(ScanRequest request, LogIndex applied, OpenTransactions open, LogIndex lastChange, ChangeHistory history)
    {
        var reply = new ScanReply([], false, null, new(applied.Value));
        if (Array.Exists(open.ListWritten(), held => held.Key.Span.StartsWith(request.Prefix.Span)))
        {
            return reply;
        }

        var since = new Revision(lastChange.Value);
        if (!request.Prefix.IsEmpty && request.LookedAt is { } before && before.Value < since.Value
            && IsUnchanged(history, WatchFilter.Prefix(request.Prefix), before, since))
        {
            since = before;
        }

        return reply with { UnchangedSince = since };
    }

    // False also if the history does not cover all of these revisions.
    private static bool IsUnchanged(ChangeHistory history, WatchFilter filter, Revision after, Revision upTo)
    {
        while (after.Value < upTo.Value)
        {
            var page = history.Read(filter, after, maxBytes: 1);
            if (page.Revisions.Count > 0 || page.CompactedTo is not null || page.UpTo == after)
            {
                return false;
            }

            after = page.UpTo;
        }

        return true;
    }
}

using MultiDc.Grains;

namespace MultiDc.Client.Snapshots;

/// <summary>Collects the changes of one shard from the first page of its scan on. Pages arrive while a poll is running.</summary>
internal sealed class ShardFollower(int number, PollChanges poll, ChangeBuffer changes)
{
    private readonly Lock gate = new();
    private readonly List<SeenPart> parts = [];
    private bool keepsParts;

    public int Number => number;

    /// <summary>The revision of the first page. Null until it has arrived.</summary>
    public Revision? Start { get; private set; }

    /// <summary>
    /// The revision from which any replica may serve the next page. Null if it must be linearizable: the first page must, and so must all
    /// pages of a silo that cannot wait for transactions afterwards.
    /// </summary>
    public Revision? LeastOfPages { get; private set; }

    /// <summary>All changes up to here were collected.</summary>
    public Revision Position { get; private set; }

    /// <summary>The cut must contain this revision.</summary>
    public Revision Least { get; private set; }

    /// <summary>False if the shard had never taken part in a transaction up to <see cref="Position"/>.</summary>
    public bool HasTransactions { get; private set; }

    public long PageCount { get; private set; }

    /// <summary>The parts of transactions that have arrived since <see cref="KeepParts"/>.</summary>
    public IReadOnlyList<SeenPart> Parts => parts;

    public void NotePage(ScanReply page)
    {
        lock (gate)
        {
            if (Start is null)
            {
                Position = page.Revision;
                Start = page.Revision;
                HasTransactions = page.LastTransaction?.Value > 0;
                LeastOfPages = page.LastTransaction is null ? null : page.Revision;
            }

            Require(page.Revision);
            PageCount++;
        }
    }

    /// <summary>Until this call, each part that arrives becomes part of the cut, so that a long scan need not remember them.</summary>
    public void KeepParts() => keepsParts = true;

    public void Require(Revision revision)
    {
        lock (gate)
        {
            Least = new(Math.Max(Least.Value, revision.Value));
        }
    }

    /// <summary>Saves polls if a look shows that no key has changed. No poll may be running.</summary>
    public void SkipUnchanged(ScanReply look)
    {
        if (look.UnchangedSince?.Value <= Position.Value && look.Revision.Value > Position.Value)
        {
            Position = look.Revision;
        }
    }

    /// <summary>Collects the next changes. False if the replica had none.</summary>
    public async Task<bool> PollAsync(CancellationToken cancellationToken)
    {
        var reply = await AskAsync(Position, cancellationToken).ConfigureAwait(false);
        foreach (var revision in reply.Revisions)
        {
            changes.Add(number, revision);
            if (revision.Transaction is { } part)
            {
                Note(new(number, revision.Revision, part));
            }
        }

        Position = reply.UpTo;
        return reply.Revisions.Count > 0;
    }

    public async Task ReachAsync(Revision goal, CancellationToken cancellationToken)
    {
        while (Position.Value < goal.Value)
        {
            if (!await PollAsync(cancellationToken).ConfigureAwait(false) && Position.Value < goal.Value)
            {
                // The replica is behind. A poll from the goal makes it catch up, or moves the watch to a replica that can.
                await AskAsync(goal, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns a recent revision of a shard that is not scanned.</summary>
    public async Task<Revision> FindRecentAsync(CancellationToken cancellationToken) =>
        (await AskAsync(null, cancellationToken).ConfigureAwait(false)).UpTo;

    private void Note(SeenPart part)
    {
        HasTransactions = true;
        if (keepsParts)
        {
            parts.Add(part);
        }
        else
        {
            Require(part.Revision);
        }
    }

    private async Task<WatchReply> AskAsync(Revision? after, CancellationToken cancellationToken)
    {
        var reply = await poll(after, cancellationToken).ConfigureAwait(false);
        return reply.IsDrained ? throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, "a shard was retired") : reply;
    }
}

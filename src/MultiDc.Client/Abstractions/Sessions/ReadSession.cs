namespace MultiDc;

/// <summary>
/// Remembers what its owner has read and written, for reads of level <see cref="ReadLevel.Session"/>. Safe for concurrent use: a read
/// returns nothing older than what the session had seen when the read began. Use one session for each user, request chain or job. If all
/// share one session, reads wait for the writes of others.
/// </summary>
public sealed class ReadSession
{
    private readonly Lock gate = new();
    private readonly LinkedList<ShardId> oldestFirst = new();
    private readonly Dictionary<ShardId, (Revision Revision, LinkedListNode<ShardId> Place)> seen = [];
    private ulong latestIncarnation;
    private bool hasForgotten;
    private ulong timesForgotten;
    private SessionToken? token = SessionToken.Empty;

    /// <summary>A session that has seen nothing.</summary>
    public ReadSession()
    {
    }

    /// <summary>Continues the session of a token: reads return nothing older than what that session had seen.</summary>
    public ReadSession(SessionToken token) => Note(token);

    /// <summary>What the session has seen so far.</summary>
    public SessionToken Token
    {
        get
        {
            lock (gate)
            {
                return token ??= SessionToken.Of(seen.Select(static entry => KeyValuePair.Create(entry.Key, entry.Value.Revision)), hasForgotten);
            }
        }
    }

    /// <summary>
    /// Begins a read or write of the shard. Clients call this, and add the result with <see cref="SessionOperation.Note"/> or
    /// <see cref="SessionOperation.NoteMaybeOlder"/>.
    /// </summary>
    public SessionOperation Begin(ShardId shard)
    {
        lock (gate)
        {
            return new(this, shard, HasSeenLaterGroup(shard) ? null
                : seen.TryGetValue(shard, out var entry) ? entry.Revision : hasForgotten ? null : default(Revision), timesForgotten);
        }
    }

    /// <summary>Adds all that another session has seen. Reads that begin from now on return nothing older.</summary>
    public void Note(SessionToken token)
    {
        ArgumentNullException.ThrowIfNull(token);
        lock (gate)
        {
            // If one session has forgotten a shard and the other has it, it is not known which has seen the later revision.
            var hadForgotten = hasForgotten;
            timesForgotten++;
            if (token.HasForgotten)
            {
                hasForgotten = true;
                foreach (var shard in seen.Keys.Where(shard => !token.Seen.ContainsKey(shard)).ToArray())
                {
                    Forget(shard);
                }
            }

            foreach (var (shard, revision) in token.Seen)
            {
                if (!hadForgotten || seen.ContainsKey(shard))
                {
                    Keep(shard, revision);
                }
            }

            // Do this last. Otherwise a shard that is forgotten here could be added again from the token, with an older revision.
            ForgetTooMany();
            this.token = null;
        }
    }

    // Null: the revision may be older than the forgotten one, even if nothing was forgotten meanwhile.
    internal void Note(ShardId shard, Revision revision, ulong? timesForgottenBefore)
    {
        lock (gate)
        {
            // If shards were forgotten during the operation, a later revision of this shard may have been among them.
            if (revision.Value > 0 && (!hasForgotten || seen.ContainsKey(shard) || timesForgotten == timesForgottenBefore))
            {
                Keep(shard, revision);
                ForgetTooMany();
            }
        }
    }

    /// <summary>The owner has learned something about the shard, but not at which revision. So the next read is linearizable.</summary>
    internal void NoteUnknownRevision(ShardId shard)
    {
        lock (gate)
        {
            Forget(shard);
            token = null;
        }
    }

    // After a split, a parent that is cut off could take the session back. So the leader must answer, which names the children.
    private bool HasSeenLaterGroup(ShardId shard)
    {
        var own = latestIncarnation == 0 ? 0 : Names.IncarnationOf(shard.Keyspace);
        return own < latestIncarnation && Search(shard.Keyspace, own);

        bool Search(string group, ulong incarnation) => seen.Keys.Any(other =>
            Names.IncarnationOf(other.Keyspace) > incarnation && Names.KeyspaceOf(other.Keyspace) == Names.KeyspaceOf(group));
    }

    private void Keep(ShardId shard, Revision revision)
    {
        if (seen.TryGetValue(shard, out var known))
        {
            oldestFirst.Remove(known.Place);
            oldestFirst.AddLast(known.Place);
            if (revision.Value <= known.Revision.Value)
            {
                return;
            }

            seen[shard] = (revision, known.Place);
        }
        else
        {
            latestIncarnation = Math.Max(latestIncarnation, Names.IncarnationOf(shard.Keyspace));
            seen.Add(shard, (revision, oldestFirst.AddLast(shard)));
        }

        token = null;
    }

    private void ForgetTooMany()
    {
        while (seen.Count > SessionToken.MaxShards)
        {
            Forget(oldestFirst.First!.Value);
        }
    }

    private void Forget(ShardId shard)
    {
        hasForgotten = true;
        timesForgotten++;
        if (seen.Remove(shard, out var entry))
        {
            oldestFirst.Remove(entry.Place);
        }
    }
}

/// <summary>A read or write of a session that is in progress.</summary>
public readonly struct SessionOperation
{
    private readonly ReadSession? session;
    private readonly ShardId shard;
    private readonly ulong timesForgotten;

    internal SessionOperation(ReadSession session, ShardId shard, Revision? minimum, ulong timesForgotten) =>
        (this.session, this.shard, Minimum, this.timesForgotten) = (session, shard, minimum, timesForgotten);

    /// <summary>
    /// The revision that a replica must have reached to serve it. Null if the session has forgotten it, so that the read must be
    /// linearizable.
    /// </summary>
    public Revision? Minimum { get; }

    /// <summary>
    /// Adds the revision that was written or read. It must not be older than <see cref="Minimum"/>; if that is null, the read must have
    /// been linearizable. A revision of 0 is ignored.
    /// </summary>
    public void Note(Revision revision) => session?.Note(shard, revision, timesForgotten);

    /// <summary>
    /// Adds a revision that may be older than what the session has seen, as with stale reads and watches. If the session has forgotten what
    /// it saw of the shard, it stays forgotten, and the next read is linearizable.
    /// </summary>
    public void NoteMaybeOlder(Revision revision) => session?.Note(shard, revision, null);
}

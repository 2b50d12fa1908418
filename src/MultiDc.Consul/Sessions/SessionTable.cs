namespace MultiDc.Consul.Sessions;

/// <summary>A session that lives, and the revision that created it.</summary>
internal sealed record LiveSession(Guid Id, Session Session, ulong CreateIndex);

/// <summary>The sessions and the keys that they hold, in memory. Safe for concurrent use.</summary>
/// <param name="loadedAt">The revision of the first state.</param>
/// <param name="gate">Whoever applies a revision holds it, so that nobody reads half of one.</param>
internal sealed class SessionTable(ulong loadedAt, Lock gate)
{
    public const int MaxSessions = 100_000;

    /// <summary>So one user cannot take all.</summary>
    public const int MaxSessionsOfUser = MaxSessions / 4;

    private readonly Dictionary<Guid, LiveSession> sessions = [];
    private readonly Dictionary<string, int> countsOfUsers = [];
    private readonly Dictionary<string, Guid> holders = [];
    private readonly Dictionary<Guid, HashSet<string>> heldKeys = [];
    private ulong index = loadedAt;

    /// <summary>The revision at which the last session began or ended, or a later one.</summary>
    public ulong Index => Locked(() => index);

    public LiveSession? Find(Guid id) => Locked(() => sessions.GetValueOrDefault(id));

    public LiveSession[] All() => Locked(() => sessions.Values.ToArray());

    public bool HasRoomFor(string user) =>
        Locked(() => sessions.Count < MaxSessions && (user.Length == 0 || countsOfUsers.GetValueOrDefault(user) < MaxSessionsOfUser));

    public string[] KeysHeldBy(Guid id) => Locked(() => heldKeys.GetValueOrDefault(id)?.ToArray() ?? []);

    public bool IsOrphaned(string key) => Locked(() => holders.TryGetValue(key, out var holder) && !sessions.ContainsKey(holder));

    /// <summary>The keys whose sessions have ended.</summary>
    public string[] OrphanedKeys() =>
        Locked(() => heldKeys.Where(held => !sessions.ContainsKey(held.Key)).SelectMany(static held => held.Value).ToArray());

    /// <returns>True if a session has begun or ended. A renewal changes nothing.</returns>
    public bool SetSession(Guid id, KeyValueEntry? entry, ulong revision)
    {
        var now = entry is not null && StoredJson.Read<Session>(entry.Value) is { } session
            ? new LiveSession(id, session, entry.CreateRevision.Value) : null;
        lock (gate)
        {
            var before = sessions.GetValueOrDefault(id);
            if (before == now)
            {
                return false;
            }

            if (before is not null)
            {
                sessions.Remove(id);
                countsOfUsers[before.Session.User]--;
            }

            if (now is not null)
            {
                sessions[id] = now;
                countsOfUsers[now.Session.User] = countsOfUsers.GetValueOrDefault(now.Session.User) + 1;
            }

            index = revision;
            return true;
        }
    }

    public void SetHold(string key, KeyValueEntry? entry)
    {
        var hold = entry is null ? null : StoredJson.Read<Hold>(entry.Value);
        lock (gate)
        {
            if (holders.Remove(key, out var before) && heldKeys[before].Remove(key) && heldKeys[before].Count == 0)
            {
                heldKeys.Remove(before);
            }

            if (hold is not null)
            {
                holders[key] = hold.Session;
                heldKeys.TryAdd(hold.Session, []);
                heldKeys[hold.Session].Add(key);
            }
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (gate)
        {
            return read();
        }
    }
}

using MultiDc.Consul.Services;
using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Following;

/// <summary>
/// A gateway's copy of all services and sessions. It keeps no values of keys, but wakes the queries that wait for them. One watch of the
/// whole keyspace feeds it, however many queries there are.
/// </summary>
internal sealed class Mirror : ICopy
{
    private static readonly string[] Loaded =
        [StoredKeys.Service, StoredKeys.Node, StoredKeys.Session, StoredKeys.Lock, StoredKeys.Removal];

    private static readonly TimeSpan UsualLag = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan LongestSilence = new WatchSettings().PollTime;

    private readonly Store store;
    private readonly KeyspaceCheck keyspace;
    private readonly Lock gate = new();
    private readonly HashSet<ChangeRecorder> recorders = [];
    private RecentDeletions deletions = new(ulong.MaxValue);
    private TaskCompletionSource? advanced;
    private Task hurrying = Task.CompletedTask;
    private RefusedException? problem;
    private volatile bool hasKeyspace;

    // All changes up to here are applied. Zero: nothing is loaded.
    private ulong revision;

    public Mirror(Store store) => (this.store, keyspace, Registry, Sessions) = (store, new(store), new(0, gate), new(0, gate));

    public Waiters Waiters { get; } = new();

    public Registry Registry { get; private set; }

    public SessionTable Sessions { get; private set; }

    public ulong Revision => Volatile.Read(ref revision);

    public ValueTask RequireKeyspaceAsync() => hasKeyspace ? default : new(WaitAsync(() => hasKeyspace));

    public Task ReachAsync(ulong wanted) => WaitAsync(() => revision >= Math.Max(1, wanted));

    /// <summary>
    /// Waits until the copy has what a read at this level sees. That holds for all that gateways have written. What has expired, and what
    /// applications register, comes with the watch, a moment later.
    /// </summary>
    public async Task<ReadServed> CatchUpAsync(ReadLevel level = default)
    {
        var version = await store.GetAsync(StoredKeys.Version, level);
        await ReachAsync(version.Entry?.ModifyRevision.Value ?? 0);
        return version;
    }

    /// <summary>Reaches a revision that may have changed no key. A watch tells of such ones late, so a write hurries it.</summary>
    public async Task PassAsync(ulong wanted)
    {
        var reached = WaitAsync(() => revision >= wanted, LongestSilence);
        var backoff = new Backoff(UsualLag, LongestSilence);
        while (!reached.IsCompleted)
        {
            await reached.WaitAsync(backoff.Next()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (gate)
            {
                // Its outcome does not matter. If a full keyspace refuses it, the watch's own progress must do.
                hurrying = reached.IsCompleted || !hurrying.IsCompleted ? hurrying
                    : Task.Run(() => store.Client.WriteAsync(store.Keyspace, StoredKeys.RaiseVersion, store.Timeout));
            }
        }

        await reached;
    }

    /// <summary>Reads the registry as of one revision.</summary>
    public T Read<T>(Func<Registry, T> read)
    {
        lock (gate)
        {
            return read(Registry);
        }
    }

    public void Attach(ChangeRecorder recorder)
    {
        lock (gate)
        {
            recorders.Add(recorder);
        }
    }

    public void Detach(ChangeRecorder recorder)
    {
        lock (gate)
        {
            recorders.Remove(recorder);
            recorder.Lose();
        }
    }

    /// <summary>The changes that a recorder has, and the revision up to which it has them.</summary>
    public (ulong Revision, Dictionary<string, Change>? Changes) TakeChanges(ChangeRecorder recorder)
    {
        lock (gate)
        {
            return (revision, recorder.Take());
        }
    }

    /// <inheritdoc cref="RecentDeletions.MayHave"/>
    public bool MayHaveDeleted(Topic[] topics, ulong after)
    {
        lock (gate)
        {
            return deletions.MayHave(topics, after);
        }
    }

    public async Task<Revision> LoadAsync(CancellationToken cancellationToken)
    {
        await keyspace.RequireAsync(cancellationToken);
        Update(() => (hasKeyspace, problem) = (true, null));
        var from = (await store.GetAsync(StoredKeys.Version, ReadLevel.Linearizable)).Revision;
        var (registry, sessions) = (new Registry(from.Value, gate), new SessionTable(from.Value, gate));
        await Task.WhenAll(Loaded.Select(prefix =>
            store.ScanAsync(prefix, (key, entry) => Set(registry, sessions, key, entry, from.Value), cancellationToken)));
        Update(() =>
        {
            (Registry, Sessions, deletions, revision) = (registry, sessions, new(from.Value), Math.Max(1, from.Value));
            foreach (var recorder in recorders)
            {
                recorder.Lose();
            }
        });
        Waiters.WakeAll();
        return from;
    }

    public void Apply(WatchBatch batch) => Update(() =>
    {
        foreach (var change in batch.Events)
        {
            if (Store.TextOf(change.Key) is not { } key)
            {
                continue;
            }

            if (change.Entry is null && key.StartsWith(StoredKeys.Kv, StringComparison.Ordinal))
            {
                deletions.Add(key, batch.Revision.Value);
            }

            var news = new Change(batch.Revision.Value, change.Entry);
            foreach (var recorder in recorders)
            {
                recorder.Add(key, news);
            }

            // Whoever is woken here waits for the lock, and then sees the whole revision.
            foreach (var topic in Set(Registry, Sessions, key, change.Entry, batch.Revision.Value))
            {
                Waiters.Wake(topic, news);
            }
        }

        revision = Math.Max(revision, batch.Revision.Value);
    });

    public void Fail(RefusedException problem)
    {
        Update(() =>
        {
            this.problem = problem;
            if (problem.Reason is RejectionReason.UnknownKeyspace or RejectionReason.AccessDenied or RejectionReason.LoginRequired)
            {
                (hasKeyspace, revision, Registry, Sessions) = (false, 0, new(0, gate), new(0, gate));
            }
        });
        Waiters.WakeAll();
    }

    // Returns the topics that the change concerns.
    private static string[] Set(Registry registry, SessionTable sessions, string key, KeyValueEntry? entry, ulong at)
    {
        var prefix = key[..(key.IndexOf('/') + 1)];
        var name = key[prefix.Length..];
        if (prefix == StoredKeys.Lock)
        {
            sessions.SetHold(name, entry);
        }
        else if (prefix == StoredKeys.Removal)
        {
            registry.Removals.Set(key, entry);
        }

        // A restore brings locks back whose sessions have ended, and it writes their keys in any order.
        return prefix switch
        {
            StoredKeys.Kv or StoredKeys.Lock => sessions.IsOrphaned(name) ? [key, Topic.Sessions.Name] : [key],
            StoredKeys.Session when Session.ParseId(name) is { } id && sessions.SetSession(id, entry, at) => [Topic.Sessions.Name],
            StoredKeys.Service or StoredKeys.Node when registry.Set(key, entry, at) is { } change =>
                [Topic.OfGroup(change.Group).Name, Topic.Registry.Name, .. change.IsOfRegistration
                    ? [Topic.Registrations.Name] : (string[])[]],
            _ => [],
        };
    }

    private void Update(Action change)
    {
        lock (gate)
        {
            change();
            advanced?.SetResult();
            advanced = null;
        }
    }

    private async Task WaitAsync(Func<bool> isReached, TimeSpan longer = default)
    {
        var begunAt = TimeProvider.System.GetTimestamp();
        while (true)
        {
            Task next;
            var left = store.Timeout + longer - TimeProvider.System.GetElapsedTime(begunAt);
            lock (gate)
            {
                if (isReached())
                {
                    return;
                }

                if (left <= TimeSpan.Zero || (!hasKeyspace && problem is { Reason: not RejectionReason.Unavailable }))
                {
                    throw RefusedException.Failed(
                        problem?.Message ?? "No cluster leader: this process has not heard of the latest changes");
                }

                next = (advanced ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await next.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

using MultiDc.Client.Clocks;
using MultiDc.Grains;
using MultiDc.Routing;

namespace MultiDc.Client.Locks;

/// <summary>A lease that is renewed in the background.</summary>
/// <param name="client">The client that has got it.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="group">The leases with which it is renewed: those of the same shard.</param>
/// <param name="holding">The lock's key, which is bound to it.</param>
/// <param name="id">The lease.</param>
/// <param name="ttl">Its time to live.</param>
internal sealed class KeptLease(IMultiDcClient client, string keyspace, string group, Holding holding, LeaseId id, TimeSpan ttl)
{
    public IMultiDcClient Client => client;

    public string Keyspace => keyspace;

    public string Group { get; set; } = group;

    public Holding Holding => holding;

    public string Key => holding.Key;

    public LeaseId Id => id;

    public TimeSpan Ttl => ttl;

    /// <summary>It stays forgotten, even if it was changing its group at that moment.</summary>
    public bool IsForgotten { get; set; }

    /// <summary>
    /// The time until which the lease certainly lives, by this process's clock. It counts from the moment when the last renewal was sent.
    /// </summary>
    public long ValidUntil { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The <see cref="WaryClock.Steps"/> before that renewal was sent.</summary>
    public long Steps { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public required LeaseKeeper Keeper { get; init; }

    /// <summary>When the last renewal began, by the keeper's <see cref="WaryClock"/>. Null before the first.</summary>
    public long? AskedAt { get; set; }

    /// <summary>The time of the next renewal.</summary>
    public long DueAt { get; set; }

    /// <summary>The time from which the renewal counts as late.</summary>
    public long LateAt { get; set; }

    public Action Gone { get; set; } = static () => { };
}

/// <summary>
/// Renews leases. One call renews all leases of a shard. The next one follows after a quarter of their shortest time to live, or
/// after a fifth if there is no answer by then. Renewals then overlap, and each answer counts for as long as it can extend a lease.
/// After each renewal it reads the locks' keys, because a lease outlives a key that somebody deletes or overwrites.
/// </summary>
internal sealed partial class LeaseKeeper(TimeProvider time, DirectRenewal? direct) : IDisposable
{
    // They share a few calls, and leave room for the application's reads.
    private const int ReadsAtOnce = 32;

    private readonly Lock changing = new();
    private readonly Dictionary<string, HashSet<KeptLease>> kept = [];
    private readonly Dictionary<string, TaskCompletionSource> news = [];
    private readonly CancellationTokenSource stopping = new();

    public WaryClock Clock { get; } = new(time);

    public void Keep(KeptLease lease)
    {
        TaskCompletionSource? heard = null;
        lock (changing)
        {
            if (lease.IsForgotten)
            {
                return;
            }

            lease.DueAt = lease.ValidUntil - Stamps(lease.Ttl) + Stamps(lease.Ttl / 4);
            ExpectRenewal(lease);
            if (kept.TryGetValue(lease.Group, out var leases))
            {
                leases.Add(lease);
                heard = news[lease.Group];
            }
            else
            {
                kept[lease.Group] = [lease];
                news[lease.Group] = new();
            }
        }

        if (heard is null)
        {
            _ = Background.Begin(() => RunAsync(lease.Group));
        }
        else
        {
            // The task that renews the group then checks it again, within this call but outside the lock.
            heard.TrySetResult();
        }
    }

    /// <summary>Renews the lease now, unless a renewal has just begun.</summary>
    public void Hurry(KeptLease lease)
    {
        TaskCompletionSource? heard;
        lock (changing)
        {
            if (lease.AskedAt is { } askedAt && Clock.GetElapsedTime(askedAt) < lease.Ttl / 10)
            {
                return;
            }

            lease.DueAt = time.GetTimestamp();
            heard = news.GetValueOrDefault(lease.Group);
        }

        heard?.TrySetResult();
    }

    public void Forget(KeptLease lease)
    {
        lock (changing)
        {
            lease.IsForgotten = true;
            if (kept.TryGetValue(lease.Group, out var leases))
            {
                leases.Remove(lease);
            }
        }
    }

    /// <summary>Cancelled when no lease is renewed any more.</summary>
    public CancellationToken Ended => stopping.Token;

    public void Dispose()
    {
        stopping.Cancel();
        alarm?.Dispose();
    }

    private async Task RunAsync(string group)
    {
        RequestSpans.MarkAsUpkeep();
        var check = new KeyCheck();
        while (!stopping.IsCancellationRequested)
        {
            KeptLease[] leases;
            Task heard;
            lock (changing)
            {
                leases = [.. kept[group]];
                if (leases.Length == 0)
                {
                    kept.Remove(group);
                    news.Remove(group);
                    return;
                }

                heard = (news[group] = new()).Task;
            }

            var (now, dueAt) = (time.GetTimestamp(), leases.Min(static lease => lease.DueAt));
            if (now < dueAt)
            {
                using var enough = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
                await Task.WhenAny(Task.Delay(time.GetElapsedTime(now, dueAt) + TimeSpan.FromMilliseconds(1), time, enough.Token), heard).ConfigureAwait(false);
                enough.Cancel();
                continue;
            }

            ExpectAnswer(leases);
            _ = RenewAndCheckAsync(group, leases, check);
        }
    }

    private async Task RenewAndCheckAsync(string group, KeptLease[] leases, KeyCheck check)
    {
        foreach (var renewal in leases.Chunk(LeaseLimits.MaxLeasesOfCall).Select(some => RenewAsync(group, some)).ToArray())
        {
            await renewal.ConfigureAwait(false);
        }

        TaskCompletionSource? heard;
        lock (changing)
        {
            heard = news.GetValueOrDefault(group);
        }

        // The answers have changed when the next renewal is due.
        heard?.TrySetResult();
        if (check.TryBegin())
        {
            try
            {
                await CheckKeysAsync(leases).ConfigureAwait(false);
            }
            finally
            {
                check.End();
            }
        }
    }

    private async Task CheckKeysAsync(KeptLease[] leases)
    {
        try
        {
            foreach (var some in leases.Chunk(ReadsAtOnce))
            {
                await Task.WhenAll(some.Select(CheckKeyAsync)).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The locks or their client are disposed of.
        }
    }

    // A read that is not served says nothing. The next renewal repeats it.
    private async Task CheckKeyAsync(KeptLease lease)
    {
        var read = await lease.Client.GetAsync(lease.Keyspace, lease.Key, ReadLevel.Linearizable, lease.Ttl / 3, stopping.Token)
            .ConfigureAwait(false);
        if (read is ReadServed served && !lease.Holding.IsShownBy(served.Entry))
        {
            lease.Gone();
        }
    }

    private async Task RenewAsync(string group, KeptLease[] leases)
    {
        var steps = Clock.Steps;
        var sentAt = time.GetTimestamp();
        var shortest = leases.Min(static lease => lease.Ttl);
        WriteResult? result = null;
        try
        {
            var (first, ids) = (leases[0], leases.Select(static lease => lease.Id));
            result = await first.Client.KeepAliveAsync(first.Keyspace, first.Key, ids, shortest, stopping.Token).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The client is disposed of. The locks notice by their own clocks that they are lost.
            Dispose();
            return;
        }
        catch (Exception) when (!stopping.IsCancellationRequested)
        {
            // Treat the error like a missing answer: the renewal is repeated, and the locks check their own clocks.
        }
        catch (OperationCanceledException)
        {
            return;
        }

        var answer = result as AppliedKeepAlive;
        foreach (var lease in leases)
        {
            if (answer?.Lost.Contains(lease.Id) == true && await TryRegroupAsync(lease, group, leases[0].Client).ConfigureAwait(false))
            {
                continue;
            }

            if (result is Rejected { Reason: RejectionReason.UnknownKeyspace } || answer?.Lost.Contains(lease.Id) == true)
            {
                Forget(lease);
                lease.Gone();
            }
            else if (answer is null)
            {
                lock (changing)
                {
                    lease.DueAt = Math.Min(lease.DueAt, time.GetTimestamp() + Stamps(shortest / 10));
                }
            }
            else
            {
                Extend(lease, sentAt, steps);
            }
        }
    }

    // After a split, the call has reached only the child of its first key. The other leases are renewed in their own children.
    private async Task<bool> TryRegroupAsync(KeptLease lease, string renewedIn, IMultiDcClient caller)
    {
        string group;
        try
        {
            group = await MultiDcLocks.GroupOfAsync(caller, lease.Keyspace, lease.Key, stopping.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The locks or their client are disposed of.
            return false;
        }

        lock (changing)
        {
            // The answer to an overlapping renewal has moved it already.
            if (lease.Group != renewedIn)
            {
                return true;
            }

            if (group == lease.Group || !kept.TryGetValue(lease.Group, out var leases) || !leases.Remove(lease))
            {
                return false;
            }

            lease.Group = group;
        }

        Keep(lease);
        return true;
    }

    private void Extend(KeptLease lease, long sentAt, long steps)
    {
        lock (changing)
        {
            // A later renewal may have been answered first.
            if (sentAt + Stamps(lease.Ttl) >= lease.ValidUntil)
            {
                lease.ValidUntil = sentAt + Stamps(lease.Ttl);
                lease.Steps = steps;
                lease.DueAt = Math.Max(lease.DueAt, sentAt + Stamps(lease.Ttl / 4));
                ExpectRenewal(lease);
            }
        }
    }

    private long Stamps(TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);

    /// <summary>Allows one check of a group's keys at a time.</summary>
    private sealed class KeyCheck
    {
        private int isRunning;

        public bool TryBegin() => Interlocked.Exchange(ref isRunning, 1) == 0;

        public void End() => Volatile.Write(ref isRunning, 0);
    }
}

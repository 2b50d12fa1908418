using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>
/// Steps in if a renewal has not begun after four tenths of a lease's time, or has no answer after five, and again after each tenth. It
/// runs on the threads of <see cref="Alarm"/>, so an attempt does not wait for the one before.
/// </summary>
internal sealed partial class LeaseKeeper
{
    private Alarm? alarm;
    private long alarmAt = long.MaxValue;

    private void ExpectAnswer(KeptLease[] leases)
    {
        lock (changing)
        {
            var askedAt = Clock.GetTimestamp();
            foreach (var lease in leases)
            {
                lease.AskedAt = askedAt;
                lease.DueAt = time.GetTimestamp() + Stamps(lease.Ttl / 5);
                lease.LateAt = Math.Max(lease.LateAt, lease.ValidUntil - Stamps(lease.Ttl / 2));
            }
        }
    }

    // The callers of this method and the next hold the lock.
    private void ExpectRenewal(KeptLease lease)
    {
        lease.LateAt = lease.ValidUntil - Stamps(lease.Ttl * 0.6);
        RingBy(lease.LateAt);
    }

    private void RingBy(long at)
    {
        if (direct is not null && at < alarmAt)
        {
            var now = time.GetTimestamp();
            alarmAt = at;
            (alarm ??= new(RenewLateOnes)).Change(time.GetElapsedTime(now, Math.Max(now, at)), Timeout.InfiniteTimeSpan);
        }
    }

    private void RenewLateOnes()
    {
        var steps = Clock.Steps;
        var sentAt = time.GetTimestamp();
        if (stopping.IsCancellationRequested || TakeLateOnes(sentAt) is not [_, ..] leases)
        {
            return;
        }

        var locks = Array.ConvertAll(leases, static lease => new RenewedLock(
            ((IBindableClient)lease.Client).BoundKeyspace!.Group, lease.Key, lease.Id, lease.Holding.Token));
        var timeoutMs = Math.Min(leases.Min(static lease => lease.Ttl.TotalMilliseconds), RenewalWire.MaxTimeoutMs);
        direct!.Renew(locks, TimeSpan.FromMilliseconds(timeoutMs), answer =>
        {
            foreach (var position in answer.Positions)
            {
                if (answer.Outcome == RenewalOutcome.Renewed)
                {
                    Extend(leases[position], sentAt, steps);
                }
                else if (answer.Outcome == RenewalOutcome.Gone)
                {
                    leases[position].Gone();
                }
            }
        });
    }

    private KeptLease[] TakeLateOnes(long now)
    {
        lock (changing)
        {
            KeptLease[] all = [.. kept.Values.SelectMany(static leases => leases)];

            // Those that will be late soon come along. Otherwise each would need a connection of its own.
            KeptLease[] taken = Array.Exists(all, lease => lease.LateAt <= now)
                ? [.. all.Where(lease => lease.LateAt <= now + Stamps(lease.Ttl / 20))
                    .OrderBy(static lease => lease.LateAt).Take(LeaseLimits.MaxLeasesOfCall)]
                : [];
            Array.ForEach(taken, lease => lease.LateAt = now + Stamps(lease.Ttl / 10));
            alarmAt = long.MaxValue;
            RingBy(all.Length == 0 ? long.MaxValue : all.Min(static lease => lease.LateAt));
            return taken;
        }
    }
}

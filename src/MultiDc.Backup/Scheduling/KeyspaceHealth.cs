using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>What the writer knows about the restore points of one keyspace. The caller synchronizes access.</summary>
internal sealed class KeyspaceHealth(TimeProvider time)
{
    private bool hasPoint;
    private DateTimeOffset storedUpTo = time.GetUtcNow();
    private DateTimeOffset? latestPoint;
    private bool isVerified;
    private long verifiedAt = time.GetTimestamp();
    private TimeSpan ageWhenVerified;

    /// <summary>The time of a restore point that is dated in the future. Null if none is known.</summary>
    public DateTimeOffset? FuturePoint => latestPoint - time.GetUtcNow() > PointOrder.Tolerance ? latestPoint : null;

    public void NoteStored(DateTimeOffset upTo)
    {
        if (!hasPoint || storedUpTo < upTo || storedUpTo > time.GetUtcNow())
        {
            hasPoint = true;
            storedUpTo = upTo;
        }

        if (latestPoint is null || latestPoint < upTo)
        {
            latestPoint = upTo;
        }
    }

    public void NoteVerified(DateTimeOffset point, DateTimeOffset latest)
    {
        var now = time.GetUtcNow();
        isVerified = true;
        verifiedAt = time.GetTimestamp();
        ageWhenVerified = point < now ? now - point : TimeSpan.Zero;
        latestPoint = latest;
    }

    public void NoteDamage() => isVerified = false;

    public BackupAge Describe(KeyspaceDescriptor keyspace, BackupPlan plan)
    {
        // A time from a clock that was ahead would keep the age at zero, and the alert silent.
        var now = time.GetUtcNow();
        if (storedUpTo > now)
        {
            storedUpTo = now;
        }

        return new(keyspace.Name, hasPoint, now - storedUpTo, plan.MaxAgeOf(keyspace))
        {
            IsVerified = isVerified,
            VerifiedAge = ageWhenVerified + time.GetElapsedTime(verifiedAt),
            VerifiedLimit = plan.MaxVerifiedAgeOf(keyspace),
        };
    }
}

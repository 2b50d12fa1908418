using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>What the writer knows about the restore points of one keyspace. The caller synchronizes access.</summary>
internal sealed class KeyspaceHealth(TimeProvider time)
{
    private bool hasPoint;
    private long storedAt = time.GetTimestamp();
    private TimeSpan ageWhenStored;
    private DateTimeOffset? latestPoint;
    private bool isVerified;
    private long verifiedAt = time.GetTimestamp();
    private TimeSpan ageWhenVerified;

    /// <summary>The time of a restore point that is dated in the future. Null if none is known.</summary>
    public DateTimeOffset? FuturePoint => latestPoint - time.GetUtcNow() > PointOrder.Tolerance ? latestPoint : null;

    // By the monotonic clock, so that a step of the wall clock neither raises nor silences the alert.
    private TimeSpan Age => ageWhenStored + time.GetElapsedTime(storedAt);

    public void NoteStored(DateTimeOffset upTo)
    {
        var timestamp = time.GetTimestamp();
        var now = time.GetUtcNow();
        var age = upTo < now ? now - upTo : TimeSpan.Zero;
        if (!hasPoint || age < Age)
        {
            hasPoint = true;
            storedAt = timestamp;
            ageWhenStored = age;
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

    public BackupAge Describe(KeyspaceDescriptor keyspace, BackupPlan plan) => new(keyspace.Name, hasPoint, Age, plan.MaxAgeOf(keyspace))
    {
        IsVerified = isVerified,
        VerifiedAge = ageWhenVerified + time.GetElapsedTime(verifiedAt),
        VerifiedLimit = plan.MaxVerifiedAgeOf(keyspace),
    };
}

using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>The owner's record of one silo's right to use cached results, for all grains of this silo.</summary>
/// <param name="reader">The silo that reads.</param>
/// <param name="lease">The id of the owner's lease, which the permit never outlasts.</param>
/// <param name="epoch">Identifies it.</param>
internal sealed class Permit(SiloRecord reader, string lease, long epoch)
{
    /// <summary>No permit has this epoch. A stopping silo renews it, to say that it will never use a cached result again.</summary>
    public const long Returned = 0;

    public SiloRecord Reader => reader;

    public string Lease => lease;

    public long Epoch => epoch;

    /// <summary>No grant that was made so far lasts longer.</summary>
    public TimeSpan ExpiresAt { get; set; }

    /// <summary>True once it has expired with a revocation unacknowledged. It is never extended again.</summary>
    public bool IsVoid { get; set; }

    public HashSet<Revocation> OpenRevocations { get; } = [];
}

/// <summary>Tells one reader to drop the results of one grain. Its task completes when the reader can no longer use them.</summary>
internal sealed class Revocation(Permit permit, GrainId grain, TimeSpan now)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public Permit Permit { get; } = permit;

    public GrainId Grain => grain;

    public TimeSpan BeganAt => now;

    /// <summary>Later grants wait for this revocation, so they cannot keep the results alive beyond this time.</summary>
    public TimeSpan Deadline { get; } = permit.ExpiresAt;
}

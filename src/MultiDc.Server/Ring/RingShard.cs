using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>
/// Reads and changes the ring for an activation of the ring grain. The ring is one key in the replicated shard <see cref="ShardId.Ring"/>.
/// A change reads it linearizably, creates the next snapshot, and writes that by compare-and-set. So all datacenters may write at the same
/// time, and none is a single point of failure. What was read goes to the silo's <see cref="RingView"/>.
/// </summary>
internal sealed partial class RingShard(
    SystemShards shards, IDatacenterLinks links, RingMemory memory, RingView policies, SiloAuthenticator gate, TimeProvider time,
    ILogger<RingShard> logger)
{
    /// <summary>The key of the ring in the ring's shard.</summary>
    public static readonly byte[] Key = "ring"u8.ToArray();

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private const int MaxChangeAttempts = 16;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // On slow disks, opening a session and writing take several flushes. With the read, this stays below Orleans' timeout of 10 s.
    private static readonly TimeSpan WritePatience = TimeSpan.FromSeconds(7);

    private readonly SystemDatacenters system = new(links);
    private readonly RingMender mender = new(shards, links, gate, Patience, time, logger);
    private readonly PolledRecord polled = shards.Poll(Key, Patience);
    private bool hasToldOtherwise;

    /// <summary>The newest ring that this datacenter knows. Null if it knows none.</summary>
    public RingSnapshot? Latest { get; private set; }

    /// <summary>True if the ring's shard has not been read yet, so that <see cref="Latest"/> is only remembered.</summary>
    public bool IsRemembered { get; private set; }

    /// <summary>Begins with the last ring that was seen before. Null if there is none.</summary>
    public void Recall(RingSnapshot? last) => (Latest, IsRemembered) = (last, last is not null);

    /// <summary>Reads the ring, changes it and writes it back. If somebody else has written it meanwhile, it starts again.</summary>
    /// <param name="change">Returns the next ring, or the same one if nothing is to be changed.</param>
    public Task<WriteResult> ChangeAsync(Func<RingSnapshot, RingSnapshot> change) =>
        ReadAndChangeAsync(() => shards.Router.ReadAsync(ShardId.Ring, shards.RingPlaces, Key, Patience), change);

    /// <summary>The same for the periodic refresh, which usually finds the ring unchanged. Its calls must not overlap.</summary>
    public Task<WriteResult> RefreshAsync(Func<RingSnapshot, RingSnapshot> change) =>
        ReadAndChangeAsync(() => polled.ReadAsync(CancellationToken.None), change);

    /// <summary>Uses a ring that was read from the ring's shard, unless a newer one is known.</summary>
    public void Adopt(RingSnapshot ring)
    {
        // Two changes may end in the opposite order. A ring that was only remembered is replaced by any that was read.
        if (Latest is null || IsRemembered || ring.Replaces(Latest))
        {
            (Latest, IsRemembered) = (ring, false);
            policies.Learn(ring);
        }
    }

    private async Task<WriteResult> ReadAndChangeAsync(Func<Task<ReadResult>> readRing, Func<RingSnapshot, RingSnapshot> change)
    {
        for (var attempt = 0; attempt < MaxChangeAttempts; attempt++)
        {
            var hadOwnShard = (Latest?.RingShard ?? policies.Ring.RingShard) is not null;
            var read = await readRing();
            if (read is not ReadServed { Entry: var entry })
            {
                return new Rejected(RejectionReason.Unavailable, ((ReadRejected)read).Detail);
            }

            var (before, damage) = Read(entry);
            if (hadOwnShard && before is { RingShard: null })
            {
                // A ring that has once listed its own shard does so for ever. This one has a later version, and none of our keyspaces.
                return new Rejected(
                    RejectionReason.Unavailable,
                    "a datacenter that has bootstrapped a second system answers for the ring: see \"A second system\" in "
                    + "docs/operate/grow.md");
            }

            if (before is null)
            {
                var mended = await mender.MendAsync(Key, entry?.Value, damage, Latest);
                if (mended is Applied or Rejected { Reason: RejectionReason.PreconditionFailed })
                {
                    continue;
                }

                if (mended is not null)
                {
                    return mended;
                }

                before = FirstNumbers.RingAt(time.GetUtcNow(), Random.Shared.Next());
            }

            if (before.Keyspaces.FirstOrDefault(keyspace => system.DescribeOtherWitnesses(before, keyspace) is not null) is { } other)
            {
                var otherwise = system.DescribeOtherWitnesses(before, other)!;
                if (!hasToldOtherwise)
                {
                    hasToldOtherwise = true;
                    LogOtherWitnesses(logger, links.Local, other.Name, otherwise);
                }

                // Callers still get the ring, and replicas find out why they are not opened.
                Adopt(before);
                return new Rejected(RejectionReason.InvalidArgument, $"keyspace '{other.Name}': {otherwise}");
            }

            var after = change(before);
            if (after.Version == before.Version)
            {
                Adopt(entry is null ? RingSnapshot.Empty : before);
                return new Applied(entry?.ModifyRevision ?? default);
            }

            var written = await shards.Router.WriteAsync(
                ShardId.Ring, shards.RingPlaces,
                new CompareAndSetOperation(Key, entry?.Value, RingSnapshotJson.Serialize(after)), WritePatience);
            switch (written)
            {
                case Applied:
                    Adopt(after);
                    await memory.KeepInStoreAsync(after);
                    LogChanged(logger, links.Local, after.Version.Value, after.Members.Length, after.Keyspaces.Length);
                    return written;
                case Rejected { Reason: RejectionReason.PreconditionFailed }:
                    continue;
                default:
                    return written;
            }
        }

        return new Rejected(RejectionReason.Overloaded, $"the ring was changed by others {MaxChangeAttempts} times in a row. Try again")
        {
            RetryAfter = RetryAfter,
        };
    }

    private static (RingSnapshot? Ring, string Damage) Read(KeyValueEntry? entry)
    {
        try
        {
            return entry is null ? (null, "the stored ring is missing") : (RingSnapshotJson.Deserialize(entry.Value.Span), "");
        }
        catch (FormatException exception)
        {
            return (null, exception.Message);
        }
    }

    [LoggerMessage(
        1100, LogLevel.Information, "Ring of datacenter {Datacenter}: version {Version}, {Members} members, {Keyspaces} keyspaces")]
    private static partial void LogChanged(ILogger logger, DatacenterId datacenter, ulong version, int members, int keyspaces);

    [LoggerMessage(1109, LogLevel.Error, "Datacenter {Datacenter} cannot change the ring. Keyspace '{Keyspace}': {Disagreement}")]
    private static partial void LogOtherWitnesses(ILogger logger, DatacenterId datacenter, string keyspace, string disagreement);
}

using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>
/// Restores the last good ring if the one in the ring's shard is damaged or missing. Until then silos use the ring that they remember,
/// and readers and writers notice nothing. The last good ring is the newest one that any datacenter knows. So all datacenters are asked,
/// and all must answer: if the newest keyspace were missing, it would look dropped.
/// </summary>
internal sealed partial class RingMender(
    SystemShards shards, IDatacenterLinks links, SiloAuthenticator gate, TimeSpan patience, TimeProvider time, ILogger logger)
{
    private const ulong SkippedVersions = 1000;

    private string? told;

    /// <summary>Tries to repair the record.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="damaged">The damaged value. Null: there is none.</param>
    /// <param name="why">Why the value is not a ring.</param>
    /// <param name="own">The ring that this datacenter uses until then.</param>
    /// <returns>
    /// Applied if the ring is restored. Null if there is no record and nobody has ever seen a ring, so that the first one can be written.
    /// Otherwise the reason why it is not restored yet.
    /// </returns>
    public async Task<WriteResult?> MendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? damaged, string why, RingSnapshot? own)
    {
        if (damaged is { } text && RingSnapshotJson.IsOfLaterFormat(text))
        {
            return NotYet($"{why}. A later version wrote it: upgrade this silo");
        }

        var answers = await Task.WhenAll(links.Datacenters.Select(AskAsync));
        var silent = answers.Where(static answer => answer.Ring is null).Select(static answer => answer.Datacenter).ToArray();
        var newest = FindNewest(answers.Select(static answer => answer.Ring).Append(own));
        silent = [.. silent, .. newest?.AddedDatacenters.Select(static added => added.Name).Except(links.Datacenters) ?? []];
        if (newest is null && damaged is null)
        {
            // It is the first start, as far as anybody knows.
            return silent.Length == 0 ? null : new Rejected(
                RejectionReason.Unavailable,
                $"there is no ring yet. It is created as soon as these datacenters answer: {string.Join(", ", silent)}");
        }

        if (silent.Length > 0)
        {
            return NotYet($"{why}. The last good ring is restored as soon as these datacenters answer: {string.Join(", ", silent)}");
        }

        if (newest is null)
        {
            return NotYet($"{why}, and no running silo has a good ring. Start a silo that has one. No key is lost");
        }

        // The ring may be old. So nobody knows how many hours have passed for a dropped keyspace. A keyspace that this ring lacks has the
        // version of its creation in its name. No later keyspace may get the same name, and with it the same replicas.
        var again = newest with
        {
            Version = new(newest.Version.Value + SkippedVersions),
            DroppedKeyspaces = [.. newest.DroppedKeyspaces.Select(static dropped => dropped with { HoursLeft = DroppedKeyspace.Hours })],
        };
        var written = await shards.Router.WriteAsync(
            ShardId.Ring, shards.RingPlaces, new CompareAndSetOperation(key, damaged, RingSnapshotJson.Serialize(again)), patience);
        if (written is Applied)
        {
            told = null;
            LogMended(logger, links.Local, why, newest.Version.Value, again.Version.Value);
        }

        return written;

        WriteResult NotYet(string detail)
        {
            // Log it once, not at every refresh.
            if (told != detail)
            {
                told = detail;
                LogDamaged(logger, links.Local, detail, own is null ? "none" : $"version {own.Version.Value}");
            }

            return new Rejected(RejectionReason.Unavailable, detail);
        }
    }

    /// <summary>
    /// The newest of some rings. Null if none of them was ever written. A copy that a silo of release 0.1.0 has stored lacks the dropped
    /// keyspaces.
    /// </summary>
    internal static RingSnapshot? FindNewest(IEnumerable<RingSnapshot?> rings) => rings.OfType<RingSnapshot>()
        .Where(static ring => ring.Version.Value > 0)
        .MaxBy(static ring => (ring.Rank, ring.DroppedKeyspaces.Length));

    // The ring is null if the datacenter does not answer. Its version is zero if the datacenter has seen none.
    private async Task<(DatacenterId Datacenter, RingSnapshot? Ring)> AskAsync(DatacenterId datacenter)
    {
        try
        {
            return links.TryGetLink(datacenter, out var link) && link.TryGetGrain<IHomeRegisterGrain>(datacenter.Value, out var there)
                ? (datacenter, await there.RecallRingAsync(gate.Own).WaitAsync(patience, time))
                : (datacenter, null);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, datacenter, exception.Message);
            return (datacenter, null);
        }
    }

    [LoggerMessage(1113, LogLevel.Error,
        "The stored ring cannot be used: {Why}. Until then, datacenter {Datacenter} uses the last good ring that it knows: {Own}")]
    private static partial void LogDamaged(ILogger logger, DatacenterId datacenter, string why, string own);

    [LoggerMessage(1114, LogLevel.Warning,
        "Datacenter {Datacenter} has repaired the stored ring ({Why}): "
        + "version {Version}, the newest that any running silo knew, is now version {Again}. If a silo is down that may know a newer one, "
        + "start it before you drop a keyspace")]
    private static partial void LogMended(ILogger logger, DatacenterId datacenter, string why, ulong version, ulong again);

    [LoggerMessage(1115, LogLevel.Debug, "Datacenter {Datacenter} did not return its ring: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, DatacenterId datacenter, string reason);
}

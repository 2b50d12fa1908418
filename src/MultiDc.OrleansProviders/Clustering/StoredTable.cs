using System.Text.Json.Serialization;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>The whole membership table is one value, so rows and version always change together.</summary>
internal sealed record StoredTable(int Version, StoredMember[] Members)
{
    /// <summary>
    /// The table with this row, at the next version. Null if the version is not the next, or the row is not as expected.
    /// </summary>
    /// <param name="entry">The row.</param>
    /// <param name="rowETag">The ETag of the row that it replaces. Null: there must be none.</param>
    /// <param name="version">The new version.</param>
    /// <param name="datacenter">The writer's datacenter. Only a new row gets it, because silos also update the rows of others.</param>
    public StoredTable? With(MembershipEntry entry, string? rowETag, int version, string? datacenter)
    {
        var former = Array.Find(Members, member => member.Silo.Equals(entry.SiloAddress));
        var row = StoredMember.Of(entry, version) with { Datacenter = former is null ? datacenter : former.Datacenter };
        return version == Version + 1 && former?.Version.ToString() == rowETag
            ? new(version, [.. Members.Where(member => !ReferenceEquals(member, former)), row])
            : null;
    }
}

/// <summary>A row. Its version is that of the table when the row was last written, and is its ETag.</summary>
internal sealed record StoredMember(
    SiloAddress Silo, int Version, SiloStatus Status, int ProxyPort, string? HostName, string? SiloName, string? RoleName, int UpdateZone,
    int FaultZone, DateTime StartTime, DateTime AliveTime, StoredVote[] Votes)
{
    /// <summary>Null if a silo of release 0.5.0 or earlier stored this row.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Datacenter { get; init; }

    public static StoredMember Of(MembershipEntry entry, int version) => new(
        entry.SiloAddress, version, entry.Status, entry.ProxyPort, entry.HostName, entry.SiloName, entry.RoleName, entry.UpdateZone,
        entry.FaultZone, StoredValue.Utc(entry.StartTime), StoredValue.Utc(entry.IAmAliveTime),
        [.. (entry.SuspectTimes ?? []).Select(static vote => new StoredVote(vote.Item1, StoredValue.Utc(vote.Item2)))]);

    public bool IsDefunct(DateTime heartbeat, DateTime before) =>
        Status == SiloStatus.Dead && StartTime < before && AliveTime < before && heartbeat < before
        && Votes.All(vote => vote.Time < before);

    public MembershipEntry ToEntry(DateTime heartbeat) => new()
    {
        SiloAddress = Silo,
        Status = Status,
        ProxyPort = ProxyPort,
        HostName = HostName!,
        SiloName = SiloName!,
        RoleName = RoleName,
        UpdateZone = UpdateZone,
        FaultZone = FaultZone,
        StartTime = StartTime,
        IAmAliveTime = heartbeat > AliveTime ? heartbeat : AliveTime,
        SuspectTimes = [.. Votes.Select(static vote => Tuple.Create(vote.Silo, vote.Time))],
    };
}

/// <summary>A silo's vote that another is dead.</summary>
internal sealed record StoredVote(SiloAddress Silo, DateTime Time);

namespace MultiDc.Server.Ring.Membership;

/// <summary>An entry to be written to the membership table.</summary>
/// <param name="Entry">The entry.</param>
/// <param name="Etag">The etag of the existing entry. Null if there is none.</param>
internal sealed record MembershipWrite(MembershipEntry Entry, string? Etag);

/// <summary>
/// What a silo remembers of the membership table of its Orleans cluster, and what must be written again if the table has lost it. The
/// table's version only grows. If it is lower than before, the table was emptied, or replaced by an older copy. Orleans ignores such a
/// table until its version has caught up. Then it declares every silo dead that is not in the table. So first all entries are written
/// again, and then the version is raised above what any silo has seen.
/// </summary>
internal sealed class MembershipMemory(SiloAddress self)
{
    private Dictionary<SiloAddress, MembershipEntry> active = [];

    /// <summary>The highest version that this silo has seen.</summary>
    public long Version { get; private set; } = long.MinValue;

    /// <summary>The number of active silos when the table was last complete.</summary>
    public int Silos => active.Count;

    /// <summary>Remembers a table, unless it has lost something.</summary>
    /// <param name="table">The table as it is now.</param>
    /// <param name="seen">The version that this silo knew before it read the table.</param>
    /// <returns>False if the table has lost something. Then <see cref="Next"/> returns what to write.</returns>
    public bool TryRemember(MembershipTableData table, long seen)
    {
        Version = Math.Max(Version, seen);
        if (table.Version.Version < Version || (table.Version.Version == Version && active.ContainsKey(self) && table.TryGet(self) is null))
        {
            return false;
        }

        Version = table.Version.Version;
        active = table.Members.Select(static member => member.Item1).Where(static entry => entry.Status == SiloStatus.Active).ToDictionary(static entry => entry.SiloAddress);
        return true;
    }

    /// <summary>
    /// The next write that repairs a table which has lost something. Null if none is needed, or if this silo may not repair it.
    /// </summary>
    public MembershipWrite? Next(MembershipTableData table, Func<SiloAddress, bool> isDead)
    {
        if (!active.ContainsKey(self) || table.TryGet(self) is { Item1.Status: not SiloStatus.Active })
        {
            return null;
        }

        var there = table.Members.Select(static member => member.Item1.SiloAddress).ToHashSet();
        var missing = active.Values
            .Where(entry => !there.Contains(entry.SiloAddress) && !isDead(entry.SiloAddress) && !there.Any(other => IsSuccessor(other, entry.SiloAddress)))
            .MinBy(entry => entry.SiloAddress.Equals(self) ? 0 : 1);
        if (missing is not null)
        {
            return new(missing, null);
        }

        return table.Version.Version <= Version && table.TryGet(self) is { } own ? new(own.Item1, own.Item2) : null;
    }

    private static bool IsSuccessor(SiloAddress other, SiloAddress of) => other.Endpoint.Equals(of.Endpoint) && other.Generation > of.Generation;
}

namespace MultiDc.Backup.Chains;

/// <summary>A chain, and when it was last written to.</summary>
internal sealed record ChainActivity(ChainName Name, DateTimeOffset WrittenAt)
{
    public static ChainActivity Of(ListedChain chain) =>
        new(chain.Name, chain.Segments is [.., var last] ? last.StoredAt : chain.Name.BegunAt);
}

/// <summary>What <c>backup forget</c> does with the chains of one keyspace name.</summary>
/// <param name="Keyspace">The name.</param>
/// <param name="Deleted">The chains to delete.</param>
/// <param name="WhyKept">Why the other chains are kept, or null if there are none.</param>
internal sealed record ForgetPlan(string Keyspace, IReadOnlyList<ChainName> Deleted, string? WhyKept);

/// <summary>Decides which chains of a system belong to keyspaces that no longer exist. Pure.</summary>
/// <param name="chains">All chains of the system.</param>
/// <param name="existing">The keyspaces in the system's newest restore point, or null if it cannot be read.</param>
/// <param name="now">The current time.</param>
internal sealed class Forgetting(IReadOnlyList<ChainActivity> chains, IReadOnlyList<string>? existing, DateTimeOffset now)
{
    private static readonly TimeSpan UsualInterval = TimeSpan.FromDays(1);

    /// <summary>From the system's last claim. Null if it has made none, because only commands or silos of 0.4.0 have written.</summary>
    public KeyspaceRoster? Roster { get; init; }

    /// <summary>The chains of all other systems at the address.</summary>
    public IReadOnlyList<ChainName> OtherSystems { get; init; } = [];

    /// <summary>Plans to forget the named keyspaces, or the whole system if <paramref name="keyspaces"/> is null.</summary>
    public ForgetPlan[] Plan(IReadOnlyCollection<string>? keyspaces, bool isForced)
    {
        var lives = chains.GroupBy(static one => (one.Name.Keyspace, one.Name.Origin), static (_, same) => LifeOf(same)).ToArray();
        return
        [
            .. from life in lives
               where keyspaces?.Contains(life.Keyspace) ?? true
               group life by life.Keyspace into named
               select new ForgetPlan(
                   named.Key, [.. named.Where(one => WhyKept(one) is null).SelectMany(static one => one.Chains)],
                   named.Select(WhyKept).FirstOrDefault(static why => why is not null)),
        ];

        string? WhyKept(Life life)
        {
            if (isForced)
            {
                return null;
            }

            if (FindLaterCopy(life) is { } copy)
            {
                return $"system {copy} has the same keyspace, because one system is a clone of the other, and these backups can hold its "
                    + "history from before the copy";
            }

            if (keyspaces is null)
            {
                return lives.Any(one => now < one.OverdueAt) ? "the system was backed up recently, so it may still be running" : null;
            }

            return FindSignOfLife(life);
        }
    }

    private static Life LifeOf(IEnumerable<ChainActivity> same)
    {
        var sorted = same.OrderBy(static one => one.WrittenAt).ToArray();
        var last = sorted[^1];
        var interval = sorted.Zip(sorted.Skip(1), static (one, next) => next.WrittenAt - one.WrittenAt).Append(UsualInterval).Max();
        var silence = last.Name.Kind == ChainKind.Continuous ? Timeline.MaxDistance : 2 * interval;
        return new(last.Name.Keyspace, [.. sorted.Select(static one => one.Name)], last.WrittenAt + silence);
    }

    // A clone that starts first keeps the id, so the earlier chains under that id belong to the original too.
    private string? FindLaterCopy(Life life)
    {
        var begunAt = life.Chains.Min(static chain => chain.BegunAt);
        return OtherSystems.Where(chain => chain.Origin == life.Chains[0].Origin).GroupBy(static chain => chain.System)
            .FirstOrDefault(copy => copy.All(chain => chain.BegunAt > begunAt))?.Key;
    }

    private string? FindSignOfLife(Life life)
    {
        if (now < life.OverdueAt)
        {
            return $"the keyspace was backed up recently, so its backups are protected until {BackupManifest.Precisely(life.OverdueAt)}";
        }

        if (Roster?.Origins.Contains(life.Chains[0].Origin) == true)
        {
            return "the keyspace still exists";
        }

        if (Roster?.StoredAt >= life.OverdueAt)
        {
            return null;
        }

        // Silence alone proves nothing, because the silos may be stopped. Without claims, the backups of others are the best evidence.
        var later = Roster is null ? chains.Where(one => one.WrittenAt >= life.OverdueAt).ToArray() : [];
        if (later.Any(one => one.Name.Keyspace == life.Keyspace))
        {
            return null;
        }

        if (existing is not null)
        {
            return existing.Contains(life.Keyspace) ? "the keyspace still exists in the system's newest restore point" : null;
        }

        return later.Any(static one => one.Name.Kind != ChainKind.Manual) ? null
            : "nothing shows that the keyspace was dropped. Add --key-file to check the newest restore point";
    }

    // One keyspace from its creation to its drop. If it still existed, it would have another backup by OverdueAt.
    private sealed record Life(string Keyspace, ChainName[] Chains, DateTimeOffset OverdueAt);
}

namespace MultiDc.Server.Basics;

/// <summary>The members of a group, as one of its replicas knows them.</summary>
/// <param name="Configuration">
/// The latest configuration in the replica's log, committed or not. That one is in force (dissertation §4.1).
/// </param>
/// <param name="Last">The last entry of that log.</param>
internal sealed record KnownConfiguration(GroupConfiguration Configuration, EntryId Last)
{
    /// <summary>What a replica knows that has not heard of its group yet, or that does not say what it knows.</summary>
    public static readonly KnownConfiguration None = new(GroupConfiguration.None, EntryId.Zero);

    /// <summary>True if it names no members.</summary>
    public bool IsNone => Configuration.Voters.IsEmpty;

    /// <summary>
    /// The later one of the two. It is that of the log that is more up to date, by the rule for elections (§3.6.1): such a log has all
    /// configurations that were committed before its last entry was written. If the logs are the same, this one.
    /// </summary>
    public KnownConfiguration Or(KnownConfiguration other) =>
        other.IsNone || (!IsNone && Last.IsAtLeastAsUpToDateAs(other.Last)) ? this : other;
}

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>What a silo reports about its links to the silos of other clusters. It does not change while all links work.</summary>
/// <param name="Silent">The sorted lease ids of the silos that it cannot reach.</param>
/// <param name="Recovered">The sorted lease ids of the withdrawn silos that it can reach.</param>
/// <param name="WithdrawnIn">
/// The silo's cluster if the silo has withdrawn, which means that it gives up its grains because nobody can reach it. The report outlives
/// the lease, so a silo that replaces this one can find it by that name.
/// </param>
internal sealed record LinkReport(string[] Silent, string[] Recovered, string? WithdrawnIn)
{
    public static LinkReport Healthy { get; } = new([], [], null);

    public bool Equals(LinkReport? other) =>
        other is not null && Silent.SequenceEqual(other.Silent) && Recovered.SequenceEqual(other.Recovered)
        && WithdrawnIn == other.WithdrawnIn;

    public override int GetHashCode() => HashCode.Combine(Silent.Length, Recovered.Length, WithdrawnIn);
}

using System.Collections.Immutable;

namespace MultiDc;

/// <summary>A <see cref="Grains.KeepAliveOperation"/> has renewed all its leases that still exist.</summary>
/// <param name="Revision">The revision it made.</param>
/// <param name="Lost">The leases that had expired or were revoked, in the order of the request.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AppliedKeepAlive")]
public sealed record AppliedKeepAlive(Revision Revision, [property: Id(0)] ImmutableArray<LeaseId> Lost) : Applied(Revision)
{
    /// <inheritdoc/>
    public bool Equals(AppliedKeepAlive? other) => base.Equals(other) && Lost.SequenceEqual(other!.Lost);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(base.GetHashCode(), Lost.Length);

    /// <summary>The result, with the first leases that were lost.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(AppliedKeepAlive), (nameof(Revision), Revision), (nameof(Lost), Lost.IsDefault ? null : ResultText.OfList(Lost)));
}

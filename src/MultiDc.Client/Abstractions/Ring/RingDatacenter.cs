using System.Collections.Immutable;

namespace MultiDc.Ring;

/// <summary>A datacenter that was added while the system ran. It is never a witness.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Gateways">The gateways of its Orleans cluster, as <c>host:port</c>.</param>
/// <param name="OrleansClusterId">The Orleans <c>ClusterId</c> of its cluster. Null: its name.</param>
/// <param name="OrleansServiceId">The Orleans <c>ServiceId</c> of its cluster. Null: the name of the system.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RingDatacenter")]
public sealed record RingDatacenter(
    [property: Id(0)] DatacenterId Name, [property: Id(1)] ImmutableArray<string> Gateways,
    [property: Id(2)] string? OrleansClusterId = null,
    [property: Id(3)] string? OrleansServiceId = null)
{
    /// <inheritdoc/>
    public bool Equals(RingDatacenter? other) =>
        other is not null && Name == other.Name && Gateways.AsSpan().SequenceEqual(other.Gateways.AsSpan())
        && OrleansClusterId == other.OrleansClusterId && OrleansServiceId == other.OrleansServiceId;

    /// <inheritdoc/>
    public override int GetHashCode() => Name.GetHashCode();

    internal string DescribeAddress() => $"gateways {string.Join(", ", Gateways)}"
        + (OrleansClusterId is null ? "" : $", Orleans cluster '{OrleansClusterId}'")
        + (OrleansServiceId is null ? "" : $", Orleans service '{OrleansServiceId}'");
}

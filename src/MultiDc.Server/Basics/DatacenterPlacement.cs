using Orleans.Placement;

namespace MultiDc.Server.Basics;

/// <summary>Places a grain on a silo of the datacenter in its key: the text between <c>@</c> and <c>#</c>, or the whole key.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.DatacenterPlacement")]
internal sealed class DatacenterPlacement : PlacementStrategy
{
    public static readonly DatacenterPlacement Singleton = new();
}

/// <summary>Marks a grain for <see cref="DatacenterPlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class DatacenterPlacementAttribute() : PlacementAttribute(DatacenterPlacement.Singleton);

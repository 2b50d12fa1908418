using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>A field of Orleans' binary format. Its structure can be read without its class.</summary>
internal sealed class WireField
{
    /// <summary>Each base class numbers its members separately, and so do the parameters of a record.</summary>
    public int Level { get; init; }

    public uint Id { get; init; }

    /// <summary>Counts all fields in their order. References name their target by it.</summary>
    public uint Number { get; init; }

    public WireType WireType { get; init; }

    /// <summary>Never <see cref="SchemaType.Referenced"/>, because such a type is resolved.</summary>
    public SchemaType Schema { get; init; }

    public ReadOnlyMemory<byte> Type { get; init; }

    /// <summary>The stored bytes, unless it has children or a target.</summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    public List<WireField> Children { get; } = [];

    public int LastLevel { get; set; }

    /// <summary>What a reference refers to. Null for the reference that stands for null, and for any other field.</summary>
    public WireField? Target { get; set; }
}

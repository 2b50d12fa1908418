namespace MultiDc.OrleansStreams.Core;

/// <summary>The place of an event in its stream, which applications see as a sequence token. The default precedes all events.</summary>
/// <param name="Number">The number of its record. Numbers increase, with gaps.</param>
/// <param name="Index">Its index in that record.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Position")]
internal readonly record struct Position([property: Id(0)] long Number, [property: Id(1)] int Index) : IComparable<Position>
{
    public static bool operator <(Position left, Position right) => left.CompareTo(right) < 0;

    public static bool operator >(Position left, Position right) => left.CompareTo(right) > 0;

    public static bool operator <=(Position left, Position right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Position left, Position right) => left.CompareTo(right) >= 0;

    public static Position Max(Position left, Position right) => left > right ? left : right;

    public int CompareTo(Position other) => Number == other.Number ? Index.CompareTo(other.Index) : Number.CompareTo(other.Number);

    public override string ToString() => $"{Number}.{Index}";
}

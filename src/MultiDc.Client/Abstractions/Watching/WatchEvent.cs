using System.Text.Json.Serialization;
using MultiDc.Json;

namespace MultiDc;

/// <summary>One change of one key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Entry">The new entry. Null if the key was deleted. Deleting an absent key changes nothing and causes no event.</param>
/// <param name="PreviousRevision">
/// The revision of the key's previous change. Null if the key was absent. So in a watch that has seen a key from its creation, each event
/// names the one before it.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.WatchEvent")]
[JsonConverter(typeof(WatchEventJsonConverter))]
public sealed record WatchEvent(
    [property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] KeyValueEntry? Entry,
    [property: Id(2)] Revision? PreviousRevision)
{
    /// <summary>The change, with the beginning of its key and value as text.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(WatchEvent), (nameof(Key), ResultText.Of(Key)), (nameof(Entry), (object?)Entry ?? "deleted"),
        (nameof(PreviousRevision), PreviousRevision));
}

using System.Text.Json.Serialization;
using MultiDc.Json;

namespace MultiDc.Client;

/// <summary>All watched changes of one revision of one shard. Without events, it is a progress mark.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Revision">The revision. For a progress mark: all changes up to this revision were returned.</param>
/// <param name="Events">The changes of this revision. Empty for a progress mark.</param>
/// <param name="Token">A later watch can continue after this batch with this token. Store it when the batch is processed.</param>
public sealed record WatchBatch(
    ShardId Shard, [property: JsonConverter(typeof(RevisionJsonConverter))] Revision Revision, IReadOnlyList<WatchEvent> Events,
    WatchToken Token)
{
    /// <summary>True if nothing has changed, and only <see cref="Token"/> is newer.</summary>
    public bool IsProgress => Events.Count == 0;

    /// <summary>The transaction over several shards that has made this revision, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TransactionPart? Transaction { get; init; }

    /// <summary>The batch with its first events.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(WatchBatch), (nameof(Shard), Shard), (nameof(Revision), Revision), (nameof(Events), ResultText.OfList(Events)));
}

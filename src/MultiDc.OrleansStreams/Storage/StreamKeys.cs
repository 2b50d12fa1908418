using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Storage;

/// <summary>
/// The keys of an application's streams. This is a stored format. A stream's keys have the tag of its claim, and an outbox entry has the
/// tag of the grain that wrote it, so that each change is one batch in one shard.
/// </summary>
internal sealed class StreamKeys(ApplicationKeys application)
{
    private readonly string root = application.AllStreams;

    /// <summary>Each head is directly followed by its subscriptions.</summary>
    public string AllHeads => $"{root}heads/";

    public string AllParked => $"{root}parked/";

    /// <summary>A write to this key makes the silos scan for work within seconds.</summary>
    public string ScanRequest => $"{root}scan";

    public static string TagOf(StreamName stream) => ApplicationKeys.TagOf(stream.Grain);

    /// <summary>Entries sort in the order in which their grain wrote them.</summary>
    /// <param name="revision">A revision of the grain's shard that is not older than any write of an earlier activation.</param>
    /// <param name="sequence">Counts the writes of this activation.</param>
    /// <param name="unique">Separates two activations of a grain that is not global.</param>
    public static string OutboxEntry(ulong revision, long sequence, Guid unique) =>
        $"{revision:x16}.{sequence:x10}.{unique.ToString("N")[..8]}";

    /// <summary>The tag of the grain that wrote an outbox entry.</summary>
    public static string SourceOf(string outboxKey) => outboxKey[outboxKey.IndexOf('{')..outboxKey.LastIndexOf('/')];

    public static RecordKey ParseRecord(KeyValueEntry entry)
    {
        var key = StoredValue.KeyOf(entry);
        var numbers = key[(key.LastIndexOf('/') + 1)..].Split('.')
            .Select(static part => long.TryParse(part, CultureInfo.InvariantCulture, out var number) ? number : (long?)null);
        return numbers.ToArray() is [{ } record, { } index and >= 0 and < int.MaxValue, { } endBytes, { } at]
            ? new(new(record, (int)index), endBytes, at)
            : throw StoredValue.Unreadable(entry, "its key does not describe stream events");
    }

    public string Claim(string tag) => application.AllOwners + tag;

    public string Head(string tag) => $"{AllHeads}{tag}/";

    public string Subscription(string tag, Guid id) => $"{AllHeads}{tag}/{id:N}";

    /// <summary>Sorts directly before the record with this number.</summary>
    public string RecordsFrom(string tag, long number) => $"{root}events/{tag}/{number:D19}";

    public string Record(string tag, RecordKey key) =>
        string.Create(CultureInfo.InvariantCulture, $"{RecordsFrom(tag, key.Last.Number)}.{key.Last.Index}.{key.EndBytes}.{key.At}");

    public string ParkedOf(string tag) => $"{AllParked}{tag}/";

    public string ParkedOf(string tag, Guid subscription) => $"{ParkedOf(tag)}{subscription:N}/";

    public string Parked(string tag, Guid subscription, Position at) => $"{ParkedOf(tag, subscription)}{at.Number:D19}.{at.Index:D5}";

    public string MarksAt(string provider, long minute) => $"{root}due/{Part(provider)}/{minute:D10}/";

    public string Mark(StreamName stream, long minute) => MarksAt(stream.Provider, minute) + TagOf(stream);

    public string AllOutboxes(string provider) => $"{root}outbox/{Part(provider)}/";

    public string OutboxesOf(StreamName stream) => $"{AllOutboxes(stream.Provider)}{Hash(stream.Text)}/";

    public string Outbox(StreamName stream, string source) => $"{OutboxesOf(stream)}{source}/";

    private static string Part(string provider) => ApplicationKeys.IsName(provider) ? provider : $"%{Hash(provider)}";

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 16);
}

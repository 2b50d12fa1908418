using System.Text;

namespace MultiDc.Backup;

/// <summary>What a key of the Orleans providers is for. The kind decides how a partial restore treats the key.</summary>
internal enum OrleansKeyKind
{
    /// <summary>Not a key of the providers. It comes back whenever it is missing.</summary>
    Ordinary,

    /// <summary>A grain's state, or a part of a large one.</summary>
    State,

    /// <summary>It comes back with its grain's state, but not beside a newer one.</summary>
    Reminder,

    /// <summary>It is restored like a reminder. Its mark is an ordinary key, because silos discard those that have no deadline.</summary>
    Deadline,

    /// <summary>Says that a state or reminder was copied from another provider. It comes back with its grain's state.</summary>
    CopyMark,

    /// <summary>Silos derive it from other keys, such as an index entry. It comes back only with the whole keyspace.</summary>
    Owned,

    /// <summary>It belongs to running silos, such as a claim or a membership table. See <see cref="ProcessRecords"/>.</summary>
    OfProcess,

    /// <summary>A consumer's progress. It never comes back, and is named if the consumer's state does.</summary>
    Subscription,

    /// <summary>Events of a grain that no stream had taken. They never come back, and are named if the grain's state does.</summary>
    OutboxEntry,

    /// <summary>Any other key of streams, which never comes back.</summary>
    Stream,
}

/// <summary>Classifies the keys that ApplicationKeys and StreamKeys of the Orleans providers produce. Their shapes are a format.</summary>
/// <param name="Kind">What the key is for.</param>
/// <param name="Application">The first part of the key.</param>
/// <param name="Grain">The part between braces, which is a grain's escaped id. Empty if there is none.</param>
internal readonly record struct OrleansKey(OrleansKeyKind Kind, string Application, string Grain)
{
    public bool IsOfStreams => Kind is OrleansKeyKind.Subscription or OrleansKeyKind.OutboxEntry or OrleansKeyKind.Stream;

    /// <summary>True if an active grain or stream has read the key, and would not notice its change.</summary>
    public bool IsOfGrain => Kind is OrleansKeyKind.State or OrleansKeyKind.Reminder or OrleansKeyKind.Deadline || IsOfStreams;

    public static OrleansKey Of(BackupEntry entry) => Of(entry.Key.Span, entry.Value.GetValueOrDefault().Span);

    /// <summary>The value's header distinguishes the providers' keys from application keys with similar names.</summary>
    public static OrleansKey Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var isMark = IsIndexMark(key, value);
        if (!isMark && value is not [>= (byte)'1' and <= (byte)'9', (byte)':', ..])
        {
            return new(OrleansKeyKind.Ordinary, "", "");
        }

        var text = Encoding.UTF8.GetString(key);
        var parts = text.Split('/');
        var kind = ProcessRecords.Of(key, value, isOfConsul: false) switch
        {
            ProcessRecord.None => KindOf(parts, isMark || value.StartsWith("1:"u8), value.StartsWith("1:{"u8)),
            ProcessRecord.Declared => OrleansKeyKind.Owned,
            _ => OrleansKeyKind.OfProcess,
        };
        return new(kind, parts[0], GrainOf(text));
    }

    /// <summary>A shard writes such a key itself whenever an indexed state is restored.</summary>
    public static bool IsIndexMark(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        value.IsEmpty && Encoding.UTF8.GetString(key).Split('/') is [_, "index", _, "m", ['{', ..], ..];

    /// <summary>Silos record their classes when they start. A restore adds such a record, but never replaces a live one.</summary>
    public static bool IsKeyTypes(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        value.StartsWith("1:"u8) && Encoding.UTF8.GetString(key).Split('/') is [_, "keytypes"];

    /// <summary>The key of the claim on a reminder's ticks, which is deleted with its reminder. Null for other keys.</summary>
    public static byte[]? TicksOf(KeyValueEntry reminder) => Of(reminder.Key.Span, reminder.Value.Span).Kind == OrleansKeyKind.Reminder
        && Encoding.UTF8.GetString(reminder.Key.Span).Split('/', 4) is [var application, _, _, var rest]
            ? Encoding.UTF8.GetBytes($"{application}/ticks/{rest}")
            : null;

    /// <summary>The part of a key between its first braces.</summary>
    public static string GrainOf(string key) => key.Split('{', '}') is [_, var grain, _, ..] ? grain : "";

    private static OrleansKeyKind KindOf(string[] key, bool isVersion1, bool isJson) => key switch
    {
        [_, "uploads", ['{', ..], ..] or [_, "state", .., [.., '}'], _, _, "open"] when isVersion1 => OrleansKeyKind.Owned,
        [_, "keytypes"] when isVersion1 => OrleansKeyKind.Owned,
        [_, "index", _, "e" or "m" or "b", .., [.., '}']] when isVersion1 => OrleansKeyKind.Owned,
        [_, "index", "audits", _] when isJson => OrleansKeyKind.Owned,
        [_, "index", "audits", _, _] when isVersion1 => OrleansKeyKind.Owned,
        [_, "state", ['{', ..], _, ..] => OrleansKeyKind.State,
        [_, "reminders", { Length: 8 }, ['{', ..], _, ..] => OrleansKeyKind.Reminder,
        [_, "deadlines", ['{', ..], _, ..] when isJson => OrleansKeyKind.Deadline,
        [_, "copied", ['{', ..], _, ..] => OrleansKeyKind.CopyMark,
        [_, "streams", "heads", ['{', ..], .., not ""] when isJson => OrleansKeyKind.Subscription,
        [_, "streams", "outbox", _, ..] when isJson => OrleansKeyKind.OutboxEntry,
        [_, "streams", "heads" or "events" or "due" or "parked", _, ..] when isJson => OrleansKeyKind.Stream,
        _ => OrleansKeyKind.Ordinary,
    };
}

using System.Text;

namespace MultiDc.Backup;

/// <summary>What a key of the Orleans providers is for. The kind decides how a partial restore treats the key.</summary>
internal enum OrleansKeyKind
{
    /// <summary>Not a key of the providers, or one of their settings. It comes back whenever it is missing.</summary>
    Ordinary,

    /// <summary>A grain's state, or a part of a large one.</summary>
    State,

    /// <summary>It comes back with its grain's state, but not beside a newer one.</summary>
    Reminder,

    /// <summary>Says that a state or reminder was copied from another provider. It comes back with its grain's state.</summary>
    CopyMark,

    /// <summary>A running process maintains it, such as a claim or an index entry, so it never comes back.</summary>
    Owned,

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
        return new(KindOf(parts, isMark || value.StartsWith("1:"u8), value.StartsWith("1:{"u8)), parts[0], GrainOf(text));
    }

    /// <summary>A shard writes such a key itself whenever an indexed state is restored.</summary>
    public static bool IsIndexMark(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        value.IsEmpty && Encoding.UTF8.GetString(key).Split('/') is [_, "index", _, "m", ['{', ..], ..];

    /// <summary>A running silo keeps rewriting such a key, even in a new system. So a restore neither counts nor changes it.</summary>
    public static bool IsOfRunningSilo(ReadOnlySpan<byte> key) => key.IndexOf("/running/{"u8) > 0
        && Encoding.UTF8.GetString(key).Split('/') is [var application, "running", var tag, { Length: 32 }] && tag == $"{{{application}}}";

    /// <summary>Silos notice a restore by the version of this key, so that they do not repeat reminder ticks.</summary>
    public static bool IsTickHorizon(in BackupEntry entry) => entry.Key.Span.EndsWith("/ticks"u8) && Of(entry).Kind == OrleansKeyKind.Owned;

    public static bool IsMembershipTable(in BackupEntry entry) =>
        entry.Key.Span.EndsWith("}/table"u8) && entry.Key.Span.IndexOf("/clusters/{"u8) > 0 && Of(entry).Kind == OrleansKeyKind.Owned;

    /// <summary>The part of a key between its first braces.</summary>
    public static string GrainOf(string key) => key.Split('{', '}') is [_, var grain, _, ..] ? grain : "";

    private static OrleansKeyKind KindOf(string[] key, bool isVersion1, bool isJson) => key switch
    {
        [_, "owners" or "ticks" or "uploads" or "clusters" or "running", ['{', ..], ..] when isVersion1 => OrleansKeyKind.Owned,
        [_, "global", ['{', ..], "status", _] or [_, "searched" or "ticks" or "keytypes"] when isVersion1 => OrleansKeyKind.Owned,
        [_, "index", _, "e" or "m" or "b", .., [.., '}']] when isVersion1 => OrleansKeyKind.Owned,
        [_, "index", "workers" or "audits", _] when isJson => OrleansKeyKind.Owned,
        [_, "index", "audits", _, _] when isVersion1 => OrleansKeyKind.Owned,
        [_, "directory", _, _, ..] when isJson => OrleansKeyKind.Owned,
        [_, "state", .., [.., '}'], _, "holder"] or [_, "state", .., [.., '}'], _, _, "open"] when isVersion1 => OrleansKeyKind.Owned,
        [_, "state", ['{', ..], _, ..] => OrleansKeyKind.State,
        [_, "reminders", { Length: 8 }, ['{', ..], _, ..] => OrleansKeyKind.Reminder,
        [_, "copied", ['{', ..], _, ..] => OrleansKeyKind.CopyMark,
        [_, "streams", "heads", ['{', ..], .., not ""] when isJson => OrleansKeyKind.Subscription,
        [_, "streams", "outbox", _, ..] when isJson => OrleansKeyKind.OutboxEntry,
        [_, "streams", "heads" or "events" or "due" or "parked", _, ..] when isJson => OrleansKeyKind.Stream,
        [_, "global", ['{', ..], "consumers", _, _] when isJson => OrleansKeyKind.Owned,
        _ => OrleansKeyKind.Ordinary,
    };
}

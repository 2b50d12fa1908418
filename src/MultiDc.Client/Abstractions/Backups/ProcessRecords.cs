using System.Text;
using MultiDc.Ring;

namespace MultiDc;

/// <summary>How a restore treats a key. It neither replaces nor deletes one that belongs to running processes.</summary>
internal enum ProcessRecord
{
    /// <summary>Data, which is restored. Nobody else is served it meanwhile.</summary>
    None,

    /// <summary>It belongs to work on data, which waits for the restore. It never comes back.</summary>
    OfWork,

    /// <summary>It keeps a process running, so it is served during a restore. It never comes back.</summary>
    Vital,

    /// <summary>It is served too. It comes back if it is missing and had no lease, as the size of a semaphore does.</summary>
    Declared,
}

/// <summary>
/// Recognizes the keys of running processes, for a restore and for <see cref="RestoreGate"/>. With one rule, no restore changes a key that
/// others are served meanwhile. The shapes are stored formats: see ApplicationKeys of the Orleans providers, and Consul's LAYOUT.md.
/// </summary>
internal static class ProcessRecords
{
    /// <summary>Applications also call their keys "session/ID", so only the keyspace tells.</summary>
    public static bool IsOfConsul(KeyspaceDescriptor keyspace) =>
        keyspace.Purpose is { } purpose ? purpose == KeyspacePurpose.Consul : keyspace.Name == "consul";

    /// <summary>The value's header tells a record from an ordinary key with the same shape.</summary>
    public static ProcessRecord Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isOfConsul)
    {
        var hasHeader = isOfConsul ? HasHeaderOfConsul(key, value) : value.StartsWith("1:"u8);
        return hasHeader || LockKeys.IsKey(key) ? OfShape(key, isOfConsul) : ProcessRecord.None;
    }

    /// <summary>For a request without a value. The key can also be a prefix under which there are only such records.</summary>
    public static ProcessRecord OfShape(ReadOnlySpan<byte> key, bool isOfConsul)
    {
        if (LockKeys.IsKey(key))
        {
            return ProcessRecord.Declared;
        }

        var parts = Encoding.UTF8.GetString(key).Split('/');
        return isOfConsul ? OfConsul(parts) : OfOrleans(parts);
    }

    private static bool HasHeaderOfConsul(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key.StartsWith("delay/"u8) ? value.IsEmpty : value.StartsWith("{\"format\":1,"u8);

    private static ProcessRecord OfConsul(string[] key) => key switch
    {
        ["session", _, ..] => ProcessRecord.Vital,
        ["lock" or "delay", _, ..] => ProcessRecord.OfWork,
        _ => ProcessRecord.None,
    };

    // The id of a grain has one slash, unless it was shortened with %% within its type's name.
    private static ProcessRecord OfOrleans(string[] key) => key switch
    {
        [var name, "global", var tag, "consumers", _, _] when tag == $"{{{name}}}" => ProcessRecord.Declared,
        [var name, "global" or "running" or "discarded", var tag, _, ..] when tag == $"{{{name}}}" => ProcessRecord.Vital,
        [_, "clusters", ['{', .., '}'], "" or "table"] or [_, "clusters", ['{', .., '}'], "alive", _] => ProcessRecord.Vital,
        [_, "owners", ['{', ..]] => ProcessRecord.Vital,
        [_, "owners", ['{', .., not '}'], _] => ProcessRecord.Vital,
        [_, "directory", _, _, _] => ProcessRecord.Vital,
        [_, "directory", _, var id] when id.Contains("%%", StringComparison.Ordinal) => ProcessRecord.Vital,
        [_, "ticks"] or [_, "ticks", ['{', ..], ..] => ProcessRecord.OfWork,
        [_, "searched"] or [_, "index", "workers", _] or [_, "state", .., [.., '}'], _, "holder"] => ProcessRecord.OfWork,
        _ => ProcessRecord.None,
    };
}

using System.Text;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>Recognizes the keys of a <see cref="TrackedIndex"/>.</summary>
internal sealed class TrackedKeys(TrackedIndex index)
{
    private readonly byte[] indexPrefix = Encoding.UTF8.GetBytes(index.IndexPrefix);
    private readonly byte[] marksPrefix = Encoding.UTF8.GetBytes(index.MarksPrefix);
    private readonly byte[] statePrefix = Encoding.UTF8.GetBytes(index.StatePrefix);
    private readonly byte[] stateSuffix = Encoding.UTF8.GetBytes(index.StateSuffix);

    public bool IsOfIndex(ReadOnlySpan<byte> key) => key.StartsWith(indexPrefix);

    /// <summary>A key whose mark would exceed the length of a key is not tracked.</summary>
    public bool IsState(ReadOnlySpan<byte> key) =>
        key.StartsWith(statePrefix) && key.EndsWith(stateSuffix) && key.IndexOf((byte)'}') == key.Length - stateSuffix.Length
        && marksPrefix.Length + TagOf(key).Length <= KeyLimits.MaxKeyBytes;

    public byte[] MarkOf(ReadOnlySpan<byte> stateKey) => [.. marksPrefix, .. TagOf(stateKey)];

    /// <summary>True if a transaction must not hold this key, because a mark could then appear late or change its result.</summary>
    public bool Forbids(KeyUse use) => IsOfIndex(use.Key.Span) || (use.IsWrite && IsState(use.Key.Span));

    public bool Overlaps(ReadOnlySpan<byte> prefix) => prefix.StartsWith(indexPrefix) || indexPrefix.AsSpan().StartsWith(prefix);

    private static ReadOnlySpan<byte> TagOf(ReadOnlySpan<byte> key) => key[key.IndexOf((byte)'{')..(key.IndexOf((byte)'}') + 1)];
}

/// <summary>A row: the shard's index trackers.</summary>
internal sealed record StoredTrackers(IndexTracker[] Trackers) : StoredContent;

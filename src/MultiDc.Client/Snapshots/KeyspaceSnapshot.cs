namespace MultiDc.Client;

/// <summary>The keys with a prefix, and a token for watching them. See <see cref="MultiDcKeyspace.ReadSnapshotAsync"/>.</summary>
/// <param name="Entries">The entries, in key order. They contain each transaction completely or not at all.</param>
/// <param name="Token">A watch of the same prefix that starts after this token reports exactly the later changes.</param>
public sealed record KeyspaceSnapshot(IReadOnlyList<KeyValueEntry> Entries, WatchToken Token)
{
    /// <summary>The snapshot with its first entries.</summary>
    public override string ToString() =>
        ResultText.OfRecord(nameof(KeyspaceSnapshot), (nameof(Entries), ResultText.OfList(Entries)), (nameof(Token), Token));
}

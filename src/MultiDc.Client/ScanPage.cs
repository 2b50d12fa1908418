namespace MultiDc.Client;

/// <summary>A page of a scan, or why there is none.</summary>
/// <param name="Entries">The entries, in key order.</param>
/// <param name="Next">The token for the next page. Any process in any datacenter can use it. Null if there are no more entries.</param>
/// <param name="Rejection">Why there is no page. You can request it again with the same token. Null if there is a page.</param>
public sealed record ScanPage(IReadOnlyList<KeyValueEntry> Entries, ScanToken? Next, ReadRejected? Rejection = null)
{
    /// <summary>The page with its first entries.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(ScanPage), (nameof(Entries), ResultText.OfList(Entries)), (nameof(Next), Next), (nameof(Rejection), Rejection));
}

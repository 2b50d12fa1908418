namespace MultiDc.Trials.Drills.Shop;

/// <summary>An event that customers saw. Times are in nanoseconds since the start of the drill.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Shop">For a request: the shop of the customer. Otherwise the shop that answered or changed its datacenter.</param>
/// <param name="Start">The time of the request.</param>
/// <param name="End">The time of the answer.</param>
/// <param name="IsChange">True if the request was a change, false if it was a read.</param>
/// <param name="Status">The HTTP status. 0 if there was no answer.</param>
/// <param name="Detail">For a change of datacenters: the new one. For a request: its attempts. For a 503: the reason.</param>
/// <param name="Path">For an answer or a request: the path.</param>
internal sealed record ShopEvent(ShopEventKind Kind, string Shop, long Start, long End, bool IsChange, int Status, string Detail, string Path = "");

internal enum ShopEventKind
{
    /// <summary>A shop has answered, or has failed to answer.</summary>
    Answer,

    /// <summary>A shop has decided a customer's request.</summary>
    Request,

    /// <summary>A shop has switched to another datacenter.</summary>
    TalksTo,
}

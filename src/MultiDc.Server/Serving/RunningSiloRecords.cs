using System.Text;
using MultiDc.Grains;

namespace MultiDc.Server.Serving;

/// <summary>
/// Recognizes the records by which a restore finds an application's silos. A full shard still takes them, and they expire within seconds.
/// Their shape and time to live are a stored format of the Orleans providers.
/// </summary>
internal static class RunningSiloRecords
{
    private static readonly LeaseId Expiry = KeyExpiry.OfLength(TimeSpan.FromSeconds(10));

    public static bool Contains(PutOperation put) => put.Lease == Expiry && put.Value.Span.StartsWith("1:{"u8)
        && Encoding.UTF8.GetString(put.Key.Span).Split('/') is [var application, "running", var tag, { Length: 32 }]
        && tag == $"{{{application}}}";
}

using System.Security.Cryptography;
using System.Text;
using MultiDc.Client;

namespace MultiDc.Upgrade.Frozen;

/// <summary>
/// Prints a line for each key: the keyspace, the key, the length and hash of the value, "stays" or "expires", and the revisions and
/// version. Keys that expire within an hour belong to running processes, and are left out.
/// </summary>
internal static class KeyListing
{
    public static async Task PrintAsync(IMultiDcClient client, string[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            await foreach (var entry in client.ScanAsync(keyspace, ""))
            {
                if (!await ExpiresSoonAsync(client, keyspace, entry))
                {
                    Console.WriteLine($"{keyspace}\t{Describe(entry)}");
                }
            }
        }
    }

    private static string Describe(KeyValueEntry entry) => string.Join(
        '\t',
        Uri.EscapeDataString(Encoding.Latin1.GetString(entry.Key.Span)).Replace("%2F", "/", StringComparison.Ordinal),
        $"{entry.Value.Length} {Convert.ToHexString(SHA256.HashData(entry.Value.Span), 0, 8)}",
        entry.Lease.IsNone ? "stays" : "expires",
        $"{entry.CreateRevision.Value} {entry.ModifyRevision.Value} {entry.Version}");

    private static async Task<bool> ExpiresSoonAsync(IMultiDcClient client, string keyspace, KeyValueEntry entry)
    {
        if (entry.Lease.IsNone)
        {
            return false;
        }

        var reply = await client.GetLeaseAsync(keyspace, entry.Key, entry.Lease);
        if (reply.Rejection is { } rejection)
        {
            throw new InvalidOperationException($"The lease of {entry.KeyText()} cannot be read: {rejection}");
        }

        return reply.Lease is null || reply.Lease.Remaining < TimeSpan.FromHours(1);
    }
}

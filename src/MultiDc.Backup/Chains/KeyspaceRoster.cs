using System.Text;

namespace MultiDc.Backup.Chains;

/// <summary>
/// The content of a <see cref="WriterClaim"/>: the keyspaces that existed when the claim was made. It is not encrypted, because
/// <c>backup forget</c> works without the key, and the names of chains show the same values.
/// </summary>
/// <param name="Origins">The <see cref="ChainName.Origin"/> of each keyspace.</param>
/// <param name="StoredAt">By the clock of the service.</param>
internal sealed record KeyspaceRoster(IReadOnlyList<string> Origins, DateTimeOffset StoredAt)
{
    private const string Format = "multidc-writer 1";
    private const string End = "end";

    public static byte[] Encode(IEnumerable<string> origins) =>
        Encoding.ASCII.GetBytes(string.Concat(origins.Prepend(Format).Append(End).Select(static line => $"{line}\n")));

    /// <summary>Null if the content is incomplete or has another format.</summary>
    public static KeyspaceRoster? Decode(byte[] content, DateTimeOffset storedAt) =>
        Encoding.ASCII.GetString(content).Split('\n') is [Format, .. var origins, End, ""] ? new(origins, storedAt) : null;
}

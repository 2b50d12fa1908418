using MultiDc.Client;
using MultiDc.Client.Hosting;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>Scans the keys that have a prefix, optionally only those after a key. The console does so as its visitor.</summary>
internal interface IKeyScanner
{
    IAsyncEnumerable<KeyValueEntry> ScanAsync(string prefix, string? after);

    IAsyncEnumerable<KeyValueEntry> ScanWithoutValuesAsync(string prefix, string? after);
}

internal sealed class KeyScanner(MultiDcKeyspace keyspace, CancellationToken stop) : IKeyScanner
{
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(string prefix, string? after) =>
        keyspace.ScanPagedAsync(IntervalOf(prefix, after), stop);

    public IAsyncEnumerable<KeyValueEntry> ScanWithoutValuesAsync(string prefix, string? after) =>
        keyspace.Client.ScanWithoutValuesAsync(keyspace.Name, IntervalOf(prefix, after), stop);

    // Each prefix is followed by a brace or a hexadecimal digit, and these sort before the tilde.
    private static KeyInterval IntervalOf(string prefix, string? after) =>
        after is null ? KeyInterval.OfPrefix(prefix) : KeyInterval.Between(after + '\0', prefix + '~');
}

using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>Scans any number of an application's states in bounded memory, either with whole batches or page by page.</summary>
/// <param name="client">A client whose scans do not wait in a queue, because that would read all their entries first.</param>
/// <param name="keyspace">The keyspace of the states.</param>
/// <param name="application">The keys of the application.</param>
internal sealed class StateScans(IMultiDcClient client, string keyspace, ApplicationKeys application)
{
    private const int KeysAtOnce = 512;

    /// <summary>The states under a prefix, in the order of their keys, with whole batches. No value is transferred.</summary>
    public IAsyncEnumerable<StateKey> ListAsync(string prefix, CancellationToken cancellationToken) =>
        StatesIn(ScanWholeAsync(prefix, valuesOnlyOf: null, cancellationToken));

    /// <summary>Like <see cref="ListAsync"/>, but reads only as far as it is enumerated.</summary>
    /// <param name="prefix">A prefix of state keys.</param>
    /// <param name="afterTag">Skips all states up to this grain's.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    public IAsyncEnumerable<StateKey> ListPagedAsync(string prefix, string? afterTag, CancellationToken cancellationToken)
    {
        // The character after the slash that follows the tag.
        var keys = IntervalOf(prefix, afterTag is null ? null : Encoding.UTF8.GetBytes($"{application.AllStates}{afterTag}0"));
        return StatesIn(ScanKeysAsync(keys, prefix, cancellationToken));
    }

    /// <summary>
    /// One state of all grains of a class, in the order of their keys, with whole batches. Their other states are not transferred.
    /// </summary>
    public IAsyncEnumerable<ReadState> ScanAsync(StateClass states, StateReader reader, CancellationToken cancellationToken)
    {
        var suffix = Encoding.UTF8.GetBytes(ApplicationKeys.SuffixOfState(states.Name));
        return reader.DecodeWithPartsAsync(ScanWholeAsync(states.Prefix, suffix, cancellationToken), cancellationToken);
    }

    /// <summary>Like <see cref="ScanAsync"/>, but reads only as far as it is enumerated.</summary>
    public IAsyncEnumerable<ReadState> ScanPagedAsync(
        StateClass states, StateReader reader, byte[]? afterKey, CancellationToken cancellationToken)
    {
        var keys = IntervalOf(states.Prefix, afterKey is null ? null : [.. afterKey, 0]);
        if (!states.HasSiblings)
        {
            return reader.DecodeAsync(client.Keyspace(keyspace).ScanPagedAsync(keys, cancellationToken), cancellationToken);
        }

        return ScanKeysAsync(keys, states.Prefix, cancellationToken).Chunk(KeysAtOnce)
            .SelectMany(page => reader.ReadPageAsync(page, cancellationToken));
    }

    /// <summary>The hash of a long ID can also replace part of a long type name, so a scan of the type's prefix would miss it.</summary>
    /// <exception cref="OrleansException">There is such a state.</exception>
    public async Task RequireWholeTypeNamesAsync(GrainType type, CancellationToken cancellationToken)
    {
        if (application.ShortenedStatesOf(type) is { } prefix
            && await ListPagedAsync(prefix, null, cancellationToken).FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false)
                is { } key)
        {
            throw StateKey.IdTooLong(key.In(application));
        }
    }

    private static KeyInterval IntervalOf(string prefix, byte[]? from)
    {
        var all = KeyInterval.OfPrefix(prefix);
        return from is null ? all : KeyInterval.Between(from, all.Before);
    }

    private IAsyncEnumerable<StateKey> StatesIn(IAsyncEnumerable<KeyValueEntry> entries) =>
        entries.Select(entry => StateKey.Parse(application, entry.Key.Span)).OfType<StateKey>();

    private IAsyncEnumerable<KeyValueEntry> ScanWholeAsync(string prefix, byte[]? valuesOnlyOf, CancellationToken cancellationToken) =>
        NameFailuresAsync(
            client.ScanSparselyAsync(keyspace, KeyInterval.OfPrefix(prefix), valuesOnlyOf, cancellationToken), prefix, cancellationToken);

    private IAsyncEnumerable<KeyValueEntry> ScanKeysAsync(KeyInterval keys, string prefix, CancellationToken cancellationToken) =>
        NameFailuresAsync(client.ScanWithoutValuesAsync(keyspace, keys, cancellationToken), prefix, cancellationToken);

    private async IAsyncEnumerable<KeyValueEntry> NameFailuresAsync(
        IAsyncEnumerable<KeyValueEntry> scan, string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var entries = scan.GetAsyncEnumerator(cancellationToken);
        while (await MoveNextAsync(entries, prefix).ConfigureAwait(false))
        {
            yield return entries.Current;
        }
    }

    private async ValueTask<bool> MoveNextAsync(IAsyncEnumerator<KeyValueEntry> entries, string prefix)
    {
        try
        {
            return await entries.MoveNextAsync().ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception)
        {
            throw exception.ToException(keyspace, prefix);
        }
    }
}

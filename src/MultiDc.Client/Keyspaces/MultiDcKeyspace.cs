using System.Buffers.Text;
using System.Text;
using MultiDc.Client.Values;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Creates handles of keyspaces.</summary>
public static class MultiDcClientKeyspaceExtensions
{
    /// <summary>Returns a handle for a keyspace. It makes no call: if the keyspace does not exist, the handle's calls say so.</summary>
    public static MultiDcKeyspace Keyspace(this IMultiDcClient client, string name) => new(client, name);
}

/// <summary>
/// One keyspace of a client, with keys as text. Each call succeeds or throws: a <see cref="MultiDcRejectedException"/> if nothing has
/// changed, or a <see cref="MultiDcOutcomeUnknownException"/> if a write may have happened. The outcome of a cancelled write is unknown
/// too. A handle is immutable, cheap, and safe for concurrent use.
/// </summary>
public sealed partial class MultiDcKeyspace
{
    private readonly Settings settings;

    /// <inheritdoc cref="MultiDcClientKeyspaceExtensions.Keyspace"/>
    public MultiDcKeyspace(IMultiDcClient client, string name)
        : this(client, name, new(null, null, null, TimeProvider.System))
    {
    }

    private MultiDcKeyspace(IMultiDcClient client, string name, Settings settings)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        (Client, Name, this.settings) = (client, name, settings);
    }

    /// <summary>The client. Its calls return outcomes instead of throwing.</summary>
    public IMultiDcClient Client { get; }

    /// <summary>The name of the keyspace.</summary>
    public string Name { get; }

    /// <summary>
    /// Returns a handle with another time limit than <see cref="MultiDcClientOptions.DefaultTimeout"/>. It holds for each read, write and
    /// page. A watch ends if a shard is unreachable for so long.
    /// </summary>
    public MultiDcKeyspace WithTimeout(TimeSpan timeout) =>
        new(Client, Name, settings with { Timeout = WaitTime.Require(timeout, nameof(timeout)) });

    /// <summary>Returns a handle that reads single keys at this level. Otherwise the session or the keyspace decides.</summary>
    public MultiDcKeyspace WithReadLevel(ReadLevel level) => new(Client, Name, settings with { Level = level });

    /// <summary>Returns a handle whose writes are rejected when the guard is outdated, for example because its lock is lost.</summary>
    public MultiDcKeyspace WithGuard(Guard guard) =>
        new(Client, Name, settings with { Guard = guard ?? throw new ArgumentNullException(nameof(guard)) });

    /// <summary>Reads a key with its revisions. Null if it is absent.</summary>
    public Task<KeyValueEntry?> GetEntryAsync(string key, CancellationToken cancellationToken = default) =>
        ReadAsync(key, settings.Level, cancellationToken);

    /// <summary>Reads a value as text. Null if the key is absent.</summary>
    public async Task<string?> GetStringAsync(string key, CancellationToken cancellationToken = default) =>
        (await GetEntryAsync(key, cancellationToken).ConfigureAwait(false))?.ValueText();

    /// <summary>Reads a value as bytes. Null if the key is absent.</summary>
    public async Task<byte[]?> GetBytesAsync(string key, CancellationToken cancellationToken = default) =>
        (await GetEntryAsync(key, cancellationToken).ConfigureAwait(false))?.Value.ToArray();

    /// <summary>
    /// Reads a value of a .NET type. The type's default if the key is absent: ask for <c>int?</c> to tell that from 0.
    /// </summary>
    /// <exception cref="ValueFormatException">The value cannot be converted to this type.</exception>
    public async Task<T?> GetValueAsync<T>(string key, CancellationToken cancellationToken = default) =>
        ValueOf<T>(await GetEntryAsync(key, cancellationToken).ConfigureAwait(false));

    /// <summary>Reads a counter. 0 if the key is absent.</summary>
    /// <exception cref="ValueFormatException">The value is not a number.</exception>
    public async Task<long> GetNumberAsync(string key, CancellationToken cancellationToken = default) =>
        await GetEntryAsync(key, cancellationToken).ConfigureAwait(false) is not { } entry ? 0
        : Utf8Parser.TryParse(entry.Value.Span, out long number, out var length) && length == entry.Value.Length ? number
        : throw new ValueFormatException(entry.Key, typeof(long), "it is not a 64-bit integer in decimal text", null);

    /// <summary>The name of the keyspace.</summary>
    public override string ToString() => Name;

    /// <summary>Returns a handle that waits by this clock between attempts.</summary>
    internal MultiDcKeyspace WithTime(TimeProvider time) => new(Client, Name, settings with { Time = time });

    private static string TextOf(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    private async Task<KeyValueEntry?> ReadAsync(string key, ReadLevel? level, CancellationToken cancellationToken)
    {
        var reading = level is { } fresh
            ? Client.GetAsync(Name, key, fresh, settings.Timeout, cancellationToken)
            : Client.GetAsync(Name, key, settings.Timeout, cancellationToken);
        return (await reading.ConfigureAwait(false)).EnsureServed(Name, key).Entry;
    }

    private T? ValueOf<T>(KeyValueEntry? entry) =>
        entry is null ? default : MultiDcClientValueExtensions.Read<T>(entry, Client.ValueSerializer, null);

    private ReadOnlyMemory<byte> BytesOf<T>(string key, T value, KeptMembers? kept)
    {
        try
        {
            return MultiDcClientValueExtensions.Write(value, Client.ValueSerializer, null, kept);
        }
        catch (ValueTooLargeException)
        {
            throw ValueTooLargeException.Rejection.ToException(Name, key);
        }
    }

    private sealed record Settings(TimeSpan? Timeout, ReadLevel? Level, Guard? Guard, TimeProvider Time);
}

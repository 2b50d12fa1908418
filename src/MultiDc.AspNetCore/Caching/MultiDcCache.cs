using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Integrations;

namespace MultiDc.AspNetCore.Caching;

/// <summary>
/// The distributed cache. A key's time to live only frees its space, because MultiDc deletes it somewhat late. The reader decides whether
/// an entry has ended, by the time in the value and its own clock.
/// </summary>
internal sealed partial class MultiDcCache(MultiDcKeyspace keyspace, MultiDcCacheOptions options, TimeProvider time, ILogger logger)
    : IBufferDistributedCache
{
    // Beyond this many bytes of slides in the background, readers wait for theirs.
    private const int MaxBackgroundBytes = 16 * 1024 * 1024;
    private const int OverheadOfSlide = 4096;

    private readonly string prefix = PrefixOf(options);
    private readonly EntryReaders readers = new();
    private readonly RecentReads recent = new();
    private readonly MultiDcKeyspace reader =
        keyspace.WithReadLevel(options.MaxStaleness is { } bound ? ReadLevel.BoundedStaleness(bound) : ReadLevel.Linearizable);

    private long backgroundBytes;

    public static string PrefixOf(MultiDcCacheOptions options) => $"{options.Application}/cache/";

    public byte[]? Get(string key) => Blocking.Wait(() => GetAsync(key));

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAsync(key, isRefresh: false, token).ConfigureAwait(false))?.Payload.ToArray();

    public bool TryGet(string key, IBufferWriter<byte> destination)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (Get(key) is not { } found)
        {
            return false;
        }

        destination.Write(found);
        return true;
    }

    public async ValueTask<bool> TryGetAsync(string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await ReadAsync(key, isRefresh: false, token).ConfigureAwait(false) is not { } found)
        {
            return false;
        }

        destination.Write(found.Payload.Span);
        return true;
    }

    public void Refresh(string key) => Blocking.Wait(() => RefreshAsync(key));

    public Task RefreshAsync(string key, CancellationToken token = default) => ReadAsync(key, isRefresh: true, token);

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        Set(key, new ReadOnlySequence<byte>(value ?? throw new ArgumentNullException(nameof(value))), options);

    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return SetAsync(key, new ReadOnlySequence<byte>(value), options, token).AsTask();
    }

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options)
    {
        var copy = value.ToArray();
        Blocking.Wait(() => SetAsync(key, copy, options));
    }

    public async ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var stored = KeyOf(key, token);
        if (value.Length > CacheValue.MaxPayloadBytes)
        {
            throw new ArgumentException(
                $"The cache entry '{stored}' has {value.Length} bytes, and MultiDc holds at most {CacheValue.MaxPayloadBytes}. " +
                "Split or compress it.",
                nameof(value));
        }

        var now = time.GetUtcNow();
        var expiry = Expiry.Of(options, now);
        await keyspace.PutAsync(stored, CacheValue.Encode(expiry, value), expiry.TimeToLiveAt(now), token).ConfigureAwait(false);
    }

    public void Remove(string key) => Blocking.Wait(() => RemoveAsync(key));

    public async Task RemoveAsync(string key, CancellationToken token = default) =>
        await keyspace.DeleteAsync(KeyOf(key, token), token).ConfigureAwait(false);

    private async Task<CacheValue?> ReadAsync(string key, bool isRefresh, CancellationToken token)
    {
        var stored = KeyOf(key, token);
        if (isRefresh && recent.IsFresh(stored, time.GetUtcNow()))
        {
            return null;
        }

        readers.Enter(stored);
        try
        {
            return await ReadAndSlideAsync(stored, isRefresh, token).ConfigureAwait(false);
        }
        finally
        {
            readers.Leave(stored);
        }
    }

    private async Task<CacheValue?> ReadAndSlideAsync(string stored, bool isRefresh, CancellationToken token)
    {
        if (await reader.GetEntryAsync(stored, token).ConfigureAwait(false) is not { } entry)
        {
            return null;
        }

        if (CacheValue.Decode(entry.Value) is not { } value)
        {
            LogUnknownFormat(logger, stored);
            return null;
        }

        var now = time.GetUtcNow();
        if (value.Expiry.HasEnded(now))
        {
            return null;
        }

        if (value.Expiry.SlidAt(now) is not { } slid)
        {
            recent.Add(stored, value.Expiry, now);
            return value;
        }

        var slide = readers.SlideAsync(stored, entry.ModifyRevision, () => SlideAsync(entry, value with { Expiry = slid }, now));
        var bytes = entry.Value.Length + OverheadOfSlide;
        if (value.Expiry.CanSlideLater(now) && TryReserve(bytes))
        {
            recent.Add(stored, slid, now);
            _ = FinishInBackgroundAsync(stored, slide, bytes);
        }
        else if (await slide.WaitAsync(token).ConfigureAwait(false) is not { } failure)
        {
            recent.Add(stored, slid, now);
        }
        else if (isRefresh)
        {
            throw failure;
        }

        return value;
    }

    private bool TryReserve(int bytes)
    {
        if (Interlocked.Add(ref backgroundBytes, bytes) <= MaxBackgroundBytes)
        {
            return true;
        }

        Interlocked.Add(ref backgroundBytes, -bytes);
        return false;
    }

    private async Task FinishInBackgroundAsync(string stored, Task<MultiDcException?> slide, int bytes)
    {
        // It counts as a reader, so that later readers share its slide.
        readers.Enter(stored);
        try
        {
            if (await slide.ConfigureAwait(false) is not null)
            {
                recent.Forget(stored);
            }
        }
        catch (ObjectDisposedException stopped)
        {
            LogNotSlid(logger, stopped.Message);
        }
        finally
        {
            readers.Leave(stored);
            Interlocked.Add(ref backgroundBytes, -bytes);
        }
    }

    // Several readers wait for it, so none of them may cancel it.
    private async Task<MultiDcException?> SlideAsync(KeyValueEntry read, CacheValue slid, DateTimeOffset now)
    {
        try
        {
            // If the revision has changed, another caller has set, slid or removed the entry, and that must stay.
            var bytes = CacheValue.Encode(slid.Expiry, new(slid.Payload));
            await keyspace.TryReplaceAsync(read, bytes, slid.Expiry.TimeToLiveAt(now)).ConfigureAwait(false);
            return null;
        }
        catch (MultiDcException exception)
        {
            LogNotSlid(logger, exception.Message);
            return exception;
        }
    }

    private string KeyOf(string key, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(key);
        token.ThrowIfCancellationRequested();
        return KeyText.Join(prefix, key, KeyLimits.MaxKeyBytes);
    }

    [LoggerMessage(6400, LogLevel.Warning,
        "The key '{Key}' counts as a miss, because it has no format of this cache. Another program or a later release has written it")]
    private static partial void LogUnknownFormat(ILogger logger, string key);

    [LoggerMessage(6401, LogLevel.Warning, "A cache entry was read, but its sliding expiration may not have moved: {Problem}")]
    private static partial void LogNotSlid(ILogger logger, string problem);
}

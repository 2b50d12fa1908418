using System.Text;
using System.Text.Json.Serialization.Metadata;
using MultiDc.Client.Transactions;
using MultiDc.Client.Values;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>
/// What the function of a transaction reads and writes with. A run counts only if its reads were up to date. They return the same each
/// time, and see the transaction's own writes. Writes stay in the client until the function returns. Safe for concurrent use until then.
/// </summary>
/// <remarks>
/// A read that is not served, and a key past a limit, throw <see cref="MultiDcRejectedException"/>. The transaction then ends as
/// <see cref="Rejected"/>, even if the function catches the exception.
/// </remarks>
public sealed class MultiDcTransaction
{
    /// <summary>The greatest number of keys that a transaction reads, and of those that it writes.</summary>
    public const int MaxKeys = BatchOperation.MaxCompares;

    private readonly Lock gate = new();
    private readonly Attempt attempt;
    private readonly IValueSerializer serializer;

    // Null: the key is asked for, and not read yet.
    private readonly Dictionary<string, KeyRead?> reads = [];
    private readonly Dictionary<string, PendingWrite> writes = [];

    // The unknown members of the values that were read: by the object, and by the key of its last read.
    private readonly Dictionary<object, KeptMembers?> keptOfValues = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, KeptMembers?> keptOfKeys = [];
    private Rejected? failure;
    private bool isEnded;

    internal MultiDcTransaction(Attempt attempt, IValueSerializer serializer) => (this.attempt, this.serializer) = (attempt, serializer);

    /// <summary>Reads several keys in one round trip. Later gets of these keys cost nothing.</summary>
    public Task LoadAsync(params IEnumerable<string> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return ReadAsync([.. keys.Select(static key => new ReadOnlyMemory<byte>(UnicodeText.ToBytes(key)))]);
    }

    /// <summary>Reads a value as bytes. Null if the key is absent.</summary>
    public async Task<byte[]?> GetBytesAsync(string key)
    {
        var bytes = UnicodeText.ToBytes(key);
        var id = IdOf(bytes);
        PendingWrite? own;
        KeyRead? known;
        lock (gate)
        {
            RequireOpen();
            (own, known) = (writes.GetValueOrDefault(id), reads.GetValueOrDefault(id));
        }

        var value = own is { Replacement: not null }
            ? own.Value?.ToArray()
            : (known is null ? (await ReadAsync([bytes]).ConfigureAwait(false))[0] : known.Entry)?.Value.ToArray();
        return own is null ? value : own.AddTo(value);
    }

    /// <summary>Reads a value as text. Null if the key is absent.</summary>
    public async Task<string?> GetStringAsync(string key) => EntryOf(key, await GetBytesAsync(key).ConfigureAwait(false))?.ValueText();

    /// <summary>Reads a value of a .NET type. The type's default if the key is absent: ask for <c>int?</c> to tell that from 0.</summary>
    /// <param name="key">The key.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <exception cref="ValueFormatException">The value cannot be converted to this type.</exception>
    public async Task<T?> GetValueAsync<T>(string key, JsonTypeInfo<T>? json = null)
    {
        if (EntryOf(key, await GetBytesAsync(key).ConfigureAwait(false)) is not { } entry)
        {
            return default;
        }

        var value = MultiDcClientValueExtensions.Read(entry, serializer, json);
        var kept = MultiDcClientValueExtensions.FindKept(entry, value, serializer, json);
        lock (gate)
        {
            keptOfKeys[key] = kept;
            keptOfValues[value!] = kept;
        }

        return value;
    }

    /// <summary>Reads a counter. 0 if the key is absent.</summary>
    /// <exception cref="ValueFormatException">The value is not a number.</exception>
    public async Task<long> GetNumberAsync(string key) =>
        PendingWrite.NumberOf(UnicodeText.ToBytes(key), await GetBytesAsync(key).ConfigureAwait(false));

    /// <summary>Sets a key to bytes. Without a time to live the key becomes permanent, even if it had one.</summary>
    public void PutBytes(string key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive = null)
    {
        var copy = value.ToArray();
        var put = Do.PutBytes(key, copy, timeToLive);
        Write(put.Key, _ => new(put.Key, put, copy, null));
    }

    /// <summary>Sets a key to text. Without a time to live the key becomes permanent, even if it had one.</summary>
    public void Put(string key, string value, TimeSpan? timeToLive = null) => PutBytes(key, UnicodeText.ToBytes(value), timeToLive);

    /// <summary>
    /// Sets a key to a value of a .NET type. If the transaction has read the object or the key with <see cref="GetValueAsync"/>, the value
    /// keeps the stored members that its type does not declare.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeToLive">The time after which the key is deleted. Null: never, even if it had one.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <exception cref="ArgumentException">The value would not come back as it is. The message names the member.</exception>
    public void PutValue<T>(string key, T value, TimeSpan? timeToLive = null, JsonTypeInfo<T>? json = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        KeptMembers? kept;
        lock (gate)
        {
            kept = value is not null && keptOfValues.TryGetValue(value, out var own) ? own : keptOfKeys.GetValueOrDefault(key);
        }

        try
        {
            PutBytes(key, MultiDcClientValueExtensions.Write(value, serializer, json, kept), timeToLive);
        }
        catch (ValueTooLargeException)
        {
            lock (gate)
            {
                failure ??= ValueTooLargeException.Rejection;
                RequireOpen();
            }
        }
    }

    /// <summary>Deletes a key, if it exists.</summary>
    public void Delete(string key)
    {
        var delete = Do.Delete(key);
        Write(delete.Key, _ => new(delete.Key, delete, null, null));
        lock (gate)
        {
            keptOfKeys.Remove(key);
        }
    }

    /// <summary>
    /// Adds to a counter, see <see cref="AddOperation"/>. Unless the transaction also reads the key, this conflicts with no other write.
    /// </summary>
    /// <exception cref="OverflowException">What the transaction adds to the key does not fit into 64 bits.</exception>
    public void Add(string key, long delta)
    {
        var bytes = UnicodeText.ToBytes(key);
        Write(bytes, own => new(bytes, own?.Replacement, own?.Value, checked((own?.Delta ?? 0) + delta)));
    }

    /// <summary>The stored entries of the keys, without the transaction's own writes.</summary>
    internal async Task<KeyValueEntry?[]> ReadAsync(ReadOnlyMemory<byte>[] keys)
    {
        var ids = Array.ConvertAll(keys, IdOf);
        ReadOnlyMemory<byte>[] missing;
        lock (gate)
        {
            RequireOpen();
            var areNew = true;
            foreach (var id in ids)
            {
                areNew &= reads.TryAdd(id, null);
            }

            missing = areNew ? keys : [.. keys.DistinctBy(IdOf).Where(key => reads[IdOf(key)] is null)];
            RequireWithinLimits("reads", reads.Count, missing);
        }

        var (found, problem) = await attempt.ReadAsync(missing).ConfigureAwait(false);
        lock (gate)
        {
            failure ??= problem;
            RequireOpen();

            // Of concurrent reads of one key, the first counts for all.
            foreach (var read in found)
            {
                reads[IdOf(read.Key)] ??= read;
            }

            return Array.ConvertAll(ids, id => reads[id]!.Entry);
        }
    }

    internal (KeyRead[] Reads, WriteOperation[] Writes, Rejected? Failure) End()
    {
        lock (gate)
        {
            isEnded = true;
            return (reads.Values.OfType<KeyRead>().ToArray(), writes.Values.SelectMany(static write => write.Steps).ToArray(), failure);
        }
    }

    // Latin-1 has one character for each byte.
    private static string IdOf(ReadOnlyMemory<byte> key) => Encoding.Latin1.GetString(key.Span);

    private static KeyValueEntry? EntryOf(string key, byte[]? value) =>
        value is null ? null : new(UnicodeText.ToBytes(key), value, default, default, 0);

    private void Write(ReadOnlyMemory<byte> key, Func<PendingWrite?, PendingWrite> change)
    {
        lock (gate)
        {
            RequireOpen();
            var id = IdOf(key);
            writes[id] = change(writes.GetValueOrDefault(id));
            RequireWithinLimits("writes", writes.Count, [key]);
        }
    }

    private void RequireWithinLimits(string verb, int count, ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        var problem = count > MaxKeys ? $"the call {verb} {count} keys; at most {MaxKeys} are allowed" : null;
        foreach (var key in keys)
        {
            problem ??= KeyLimits.DescribeKeyProblem(key.Span);
        }

        if (problem is not null)
        {
            failure = new(RejectionReason.InvalidArgument, problem);
            RequireOpen();
        }
    }

    private void RequireOpen()
    {
        if (isEnded)
        {
            throw new InvalidOperationException("the transaction has ended: use it only in its function, and await every read there");
        }

        if (failure is not null)
        {
            throw failure.ToException(attempt.Keyspace);
        }
    }
}

using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>A state as it was read. The value of its key is the content with a header, or a <see cref="LargeState"/>.</summary>
internal sealed record StoredState(StateETag ETag, ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Content);

/// <summary>Replaces the state that has this ETag. Further conditions and steps go into the same batch.</summary>
internal sealed record StateChange(string Key, StateETag ETag, ReadOnlyMemory<byte> Content)
{
    public bool Clears { get; init; }

    public Compare[] If { get; init; } = [];

    public WriteOperation[] Then { get; init; } = [];

    /// <summary>The indexes whose entries are among the steps. Null if the state has none.</summary>
    public TrackedIndex[]? Maintains { get; init; }

    public async Task<AppliedBatch> CommitAsync(
        MultiDcKeyspace keyspace, Compare[] conditions, WriteOperation[] steps, CancellationToken cancellationToken)
    {
        var batch = BatchOperation.Of(conditions, steps);
        return (AppliedBatch)await keyspace.WriteAsync(Maintains is null ? batch : batch with { Maintains = Maintains }, cancellationToken)
            .ConfigureAwait(false);
    }
}

/// <summary>
/// Reads and changes the bytes of states. A large state's parts are written first. Then one batch sets its key and deletes the former
/// parts. All are in one shard, so each revision of that shard, and so each backup, has the state whole.
/// </summary>
internal sealed class StateStore(ProviderConnection connection, StateUploads uploads, KnownStates known)
{
    public const int MaxReadAttempts = 10;

    // A reader must be faster than a writer, which sends one part at a time.
    private const int PartsAtOnce = 4;

    private MultiDcKeyspace Keyspace => connection.Keyspace;

    /// <summary>Null if the state is absent.</summary>
    public Task<StoredState?> ReadAsync(string key, CancellationToken cancellationToken) =>
        ReadAsync(key, ReadLevel.Linearizable, cancellationToken);

    /// <summary>Null if the state is absent. If a large state changes during the read, further attempts are linearizable.</summary>
    public async Task<StoredState?> ReadAsync(string key, ReadLevel level, CancellationToken cancellationToken)
    {
        var stored = await ReadAsync(Keyspace, key, level, cancellationToken).ConfigureAwait(false);
        known.Remember(new(this, key), stored?.ETag.Revision ?? 0, stored?.Value ?? default);
        return stored;
    }

    /// <inheritdoc cref="ReadAsync(string, ReadLevel, CancellationToken)"/>
    public static async Task<StoredState?> ReadAsync(
        MultiDcKeyspace linearizable, string key, ReadLevel level, CancellationToken cancellationToken)
    {
        Revision? incomplete = null;
        for (var attempt = 0; attempt < MaxReadAttempts; attempt++)
        {
            var keyspace = attempt == 0 && level.IsLocal ? linearizable.WithReadLevel(level) : linearizable;
            if (await keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false) is not { } entry)
            {
                return null;
            }

            if (LargeState.In(entry) is not { } large)
            {
                return new(new(entry.ModifyRevision.Value, null), entry.Value, StoredValue.ContentOf(entry));
            }

            if (entry.ModifyRevision == incomplete)
            {
                throw new OrleansException(
                    $"The state '{key}' cannot be read: a part under '{ApplicationKeys.PartsOf(key, large.Id)}' is missing or was "
                    + "changed. If a restore is running, wait for its end. Otherwise restore the state from a backup.");
            }

            if (await ReadPartsAsync(keyspace, key, large, cancellationToken).ConfigureAwait(false) is { } content)
            {
                return new(new(entry.ModifyRevision.Value, large.Id), entry.Value, content);
            }

            incomplete = entry.ModifyRevision;
        }

        throw KeepsChanging(key);
    }

    /// <summary>Returns the new ETag. Null if a condition did not hold.</summary>
    public async Task<StateETag?> ChangeAsync(StateChange change, CancellationToken cancellationToken)
    {
        var (key, etag, content) = change;
        var large = content.Length > StoredValue.MaxContentBytes ? LargeState.Of(content.Span) : null;
        var name = new KnownStates.Name(this, key);
        var value = change.Clears ? [] : large?.ToValue() ?? StoredValue.Of(content.Span);
        Compare[] conditions = [etag.IsOf(key) with { KnownValue = known.Find(name, etag.Revision) }, .. change.If];
        WriteOperation[] steps =
        [
            change.Clears ? Do.Delete(key) : Do.PutBytes(key, value),
            .. etag.Parts is { } former ? LargeState.DeleteParts(ApplicationKeys.PartsOf(key, former)) : [],
            .. change.Then,
        ];
        var result = await (large is null
            ? change.CommitAsync(Keyspace, conditions, steps, cancellationToken)
            : uploads.WriteAsync(change, large, conditions, steps, cancellationToken)).ConfigureAwait(false);
        if (!result.Succeeded)
        {
            return null;
        }

        known.Remember(name, result.Revision.Value, value);
        if (large is not null || etag.Parts is not null)
        {
            await uploads.DiscardOlderAsync(key, result.Revision).ConfigureAwait(false);
        }

        return change.Clears ? default(StateETag) : new StateETag(result.Revision.Value, large?.Id);
    }

    /// <summary>Gives a state a new revision and keeps its bytes. Returns the new ETag. Null if a condition did not hold.</summary>
    public async Task<StateETag?> RewriteAsync(
        string key, StoredState read, Compare[] conditions, WriteOperation step, CancellationToken cancellationToken)
    {
        var result = await Keyspace.BatchAsync(
            [read.ETag.IsOf(key) with { KnownValue = read.Value }, .. conditions], [Do.PutBytes(key, read.Value), step], cancellationToken)
            .ConfigureAwait(false);
        if (!result.Succeeded)
        {
            return null;
        }

        known.Remember(new(this, key), result.Revision.Value, read.Value);
        return read.ETag with { Revision = result.Revision.Value };
    }

    /// <summary>Frees the bytes that are remembered of a state when its activation ends. Call it on the activation's turn.</summary>
    public void ForgetAfter(IGrainContext? activation, string key)
    {
        if (activation is not null)
        {
            known.ForgetAfter(activation, new(this, key));
        }
    }

    public static MultiDcRejectedException KeepsChanging(string key) => new(
        RejectionReason.Overloaded,
        $"The state '{key}' was not read, because another activation changed it during each of {MaxReadAttempts} attempts.");

    private static async Task<byte[]?> ReadPartsAsync(
        MultiDcKeyspace keyspace, string key, LargeState large, CancellationToken cancellationToken)
    {
        var content = new byte[large.Bytes];
        foreach (var parts in large.Parts(key).Chunk(PartsAtOnce))
        {
            var entries = await Task.WhenAll(parts.Select(part => keyspace.GetEntryAsync(part.Key, cancellationToken)))
                .ConfigureAwait(false);
            foreach (var (part, entry) in parts.Zip(entries))
            {
                if (entry is null || !entry.Value.TryCopyTo(content.AsMemory(part.Range)))
                {
                    return null;
                }
            }
        }

        return large.Matches(content) ? content : null;
    }
}

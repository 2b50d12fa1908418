using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Keeps each state under one key. Every write is conditional on the revision that the activation has last seen.</summary>
/// <remarks>It continues on the caller's scheduler after each await, because a reentrant grain may use its state meanwhile.</remarks>
internal sealed class MultiDcGrainStorage(IServiceProvider services, MultiDcStorageOptions options) : IGrainStorage
{
    private readonly ProviderConnection connection = new(services, options);
    private readonly IActivatorProvider activators = services.GetRequiredService<IActivatorProvider>();
    private readonly ProviderMetrics metrics = services.GetRequiredService<ProviderMetrics>();

    private bool IsCopying => !string.IsNullOrEmpty(options.CopyFrom);

    private StateCopier Copier => field ??= new(services, options.CopyFrom!, this, options);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var key = connection.Keys.State(grainId, stateName);
        var entry = await connection.Keyspace.GetEntryAsync(key, cancellationToken);
        if (entry is null && IsCopying && await Copier.CopyAsync<T>(stateName, grainId, cancellationToken) != CopyOutcome.NotInSource)
        {
            entry = await connection.Keyspace.GetEntryAsync(key, cancellationToken);
        }

        var state = entry is null ? New<T>() : options.GrainStorageSerializer.Deserialize<T>(StoredValue.ContentOf(entry));
        grainState.State = state ?? New<T>();
        grainState.ETag = entry?.ModifyRevision.ToString();
        grainState.RecordExists = entry is not null;
    }

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var key = connection.Keys.State(grainId, stateName);
        var content = Serialize(stateName, grainId, grainState.State);
        var revision = await ChangeAsync(key, grainState.ETag, [Put(key, content)], cancellationToken);
        grainState.ETag = revision.ToString();
        grainState.RecordExists = true;
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var key = connection.Keys.State(grainId, stateName);
        WriteOperation[] steps = IsCopying ? [Do.Delete(key), Mark(connection.Keys.CopyMark(grainId, stateName))] : [Do.Delete(key)];
        await ChangeAsync(key, grainState.ETag, steps, cancellationToken);
        grainState.State = New<T>();
        grainState.ETag = null;
        grainState.RecordExists = false;
    }

    /// <summary>Stores a copied state, unless MultiDc has one or its mark. The mark keeps a cleared state away.</summary>
    public async Task<bool> ImportAsync(
        string stateName, GrainId grainId, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        var (key, mark) = (connection.Keys.State(grainId, stateName), connection.Keys.CopyMark(grainId, stateName));
        var result = await connection.Keyspace.BatchAsync(
            [Conditions.Unchanged(key, null), Conditions.Unchanged(mark, null)], [Put(key, content), Mark(mark)], [Mark(mark)],
            cancellationToken);
        return result.Succeeded;
    }

    // Only InconsistentStateException makes Orleans drop the activation and read again. A refusal must not be one: it would come again.
    private async Task<Revision> ChangeAsync(string key, string? etag, WriteOperation[] steps, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        try
        {
            var result = await connection.Keyspace.BatchAsync([Conditions.HasETag(key, etag)], steps, cancellationToken);
            if (result.Succeeded)
            {
                return result.Revision;
            }
        }
        catch (MultiDcOutcomeUnknownException unknown)
        {
            metrics.UnknownWrites.Add(1);
            throw new InconsistentStateException(
                $"It is unknown whether the state '{key}' was changed, or still will be. The next activation reads again.",
                null, etag, unknown);
        }

        metrics.Conflicts.Add(1);
        throw new InconsistentStateException(
            $"The state '{key}' was not changed, because it is no longer as this activation read it. Another activation has written it, "
            + "perhaps in another cluster. Repeat the call: the next activation reads what is stored.", null, etag);
    }

    /// <summary>The bytes of a state. It throws if they cannot be stored, and makes no call to MultiDc.</summary>
    public ReadOnlyMemory<byte> Serialize<T>(string stateName, GrainId grainId, T state)
    {
        var content = options.GrainStorageSerializer.Serialize(state).ToMemory();
        metrics.StateBytes.Record(content.Length);
        if (content.Length > StoredValue.MaxContentBytes)
        {
            var detail = $"the state has {content.Length} bytes; at most {StoredValue.MaxContentBytes} are allowed. "
                + "Split it into several states or grains, or set a GrainStorageSerializer that writes less";
            throw new Rejected(RejectionReason.InvalidArgument, detail)
                .ToException(options.Keyspace, connection.Keys.State(grainId, stateName));
        }

        return content;
    }

    private static WriteOperation Put(string key, ReadOnlyMemory<byte> content) => Do.PutBytes(key, StoredValue.Of(content.Span));

    private static WriteOperation Mark(string key) => Do.PutBytes(key, StoredValue.Of([]));

    private T New<T>() => activators.GetActivator<T>().Create();
}

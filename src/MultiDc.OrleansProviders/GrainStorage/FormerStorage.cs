using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Reads states from another provider, and converts them with the serializer that they will have in MultiDc.</summary>
internal sealed class FormerStorage(IServiceProvider services, IGrainStorage source, StateSerializer serializer)
{
    private readonly IActivatorProvider activators = services.GetRequiredService<IActivatorProvider>();

    /// <summary>Null if the provider has no such state. It throws if MultiDc could not store the state, or not read it again.</summary>
    public async Task<BinaryData?> ReadAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        var first = new GrainState<T>(New<T>());
        await source.ReadStateAsync(stateName, grainId, first, cancellationToken);
        if (!first.RecordExists && !await IsStoredAsync(stateName, grainId, first, cancellationToken))
        {
            return null;
        }

        try
        {
            var content = serializer.Serialize(first.State);
            _ = serializer.Deserialize<T>(content);
            return content;
        }
        catch (StateTooLargeException tooLarge)
        {
            throw new MultiDcRejectedException(
                RejectionReason.InvalidArgument,
                $"The state '{stateName}' of grain {grainId} {tooLarge.Message} "
                + "Split it, or set a GrainStorageSerializer that writes less.");
        }
    }

    /// <summary>The same for a state whose type is known only at run time.</summary>
    public Task<BinaryData?> ReadAsync(DeclaredState state, GrainId grainId, CancellationToken cancellationToken) =>
        (Task<BinaryData?>)typeof(FormerStorage).GetMethod(nameof(ReadAsync), [typeof(string), typeof(GrainId), typeof(CancellationToken)])!
            .MakeGenericMethod(state.Stored).Invoke(this, [state.Name, grainId, cancellationToken])!;

    // Some providers never set RecordExists. An ETag alone proves nothing, because Orleans' own providers keep one for a cleared state.
    private async Task<bool> IsStoredAsync<T>(string stateName, GrainId grainId, GrainState<T> first, CancellationToken cancellationToken)
    {
        if (first.State is null)
        {
            return false;
        }

        var (found, fresh) = (TrySerialize(first.State), TrySerialize(New<T>()));
        if (found is not null && found.AsSpan().SequenceEqual(fresh))
        {
            return false;
        }

        // New states can differ too, by an id or a time. A second read gives a stored one again, and shows whether the flag is ever set.
        var second = new GrainState<T>(New<T>()) { RecordExists = true };
        await source.ReadStateAsync(stateName, grainId, second, cancellationToken);
        var (ignoresFlag, hasETag) = (second.RecordExists, !string.IsNullOrEmpty(first.ETag));
        var comesAgain = found is null ? fresh is not null : ComesAgain(found, TrySerialize(second.State), fresh);
        return ignoresFlag ? hasETag || comesAgain : hasETag && comesAgain;
    }

    // A member that was not stored can get a new id or time at each read. So one part of the JSON is enough, if a new state lacks it.
    private static bool ComesAgain(byte[] first, byte[]? second, byte[]? fresh) =>
        first.AsSpan().SequenceEqual(second) || PartsOf(first).Intersect(PartsOf(second)).Except(PartsOf(fresh)).Any();

    private static string[] PartsOf(byte[]? content) => Encoding.Latin1.GetString(content ?? []).Split(',');

    private byte[]? TrySerialize<T>(T state)
    {
        try
        {
            // A state that would not read back must be found, so that ReadAsync reports it.
            return serializer.Configured.Serialize(state).ToArray();
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A state that no grain has filled need not be serializable. A stored one throws again in ReadAsync.
            return null;
        }
    }

    private T New<T>() => activators.GetActivator<T>().Create();
}

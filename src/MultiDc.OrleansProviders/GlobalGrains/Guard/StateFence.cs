using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>Lets the store refuse the writes of a former owner. No clock has a part in that.</summary>
internal sealed class StateFence(IServiceProvider services, MultiDcStorageOptions storage, ProviderConnection connection)
{
    private readonly Lazy<GlobalTypes?> types = new(() =>
        services.GetService<OwnershipOptions>()?.SharesKeysWith(storage, services) == true ? services.GetService<GlobalTypes>() : null);

    /// <summary>The conditions of a write. Without a claim, as from a tool, it succeeds only while the grain has no owner.</summary>
    /// <param name="grain">Whose state it is.</param>
    /// <param name="writer">Its activation, if that writes.</param>
    public Compare[] Of(GrainId grain, IGrainContext? writer)
    {
        var ownership = writer?.GetComponent<Ownership>();
        if (ownership is { IsValid: false })
        {
            var cause = new GlobalGrainOutcomeUnknownException(grain, "its lease or its claim has ended");
            throw new InconsistentStateException($"The state of {grain} was not changed: this activation no longer owns the grain.", cause);
        }

        ownership?.EndLoading();
        return IsFenced(grain) ? [Conditions.Is(connection.Keys.Owner(grain), ownership?.Revision ?? 0)] : [];
    }

    /// <summary>
    /// How fresh a read must be to return the newest state. A claim ends the writes of all other activations, so any replica that has the
    /// claim can serve the reads that load the grain.
    /// </summary>
    /// <param name="reader">The activation that reads its own state, or null.</param>
    public ReadLevel LevelOfRead(IGrainContext? reader) =>
        reader?.GetComponent<Ownership>() is { IsLoading: true, Revision: > 0 and var claim } && IsFenced(reader.GrainId)
            ? ReadLevel.AtLeast(connection.Keys.Owner(reader.GrainId), new(claim))
            : ReadLevel.Linearizable;

    private bool IsFenced(GrainId grain) => types.Value?.Contains(grain.Type) == true;
}

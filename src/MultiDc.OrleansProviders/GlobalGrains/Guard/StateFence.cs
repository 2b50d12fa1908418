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

        return types.Value?.Contains(grain.Type) == true ? [Conditions.Is(connection.Keys.Owner(grain), ownership?.Revision ?? 0)] : [];
    }
}

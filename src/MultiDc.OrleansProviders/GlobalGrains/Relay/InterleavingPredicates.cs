using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Opens an <see cref="Envelope"/> for the <c>[MayInterleave]</c> predicate of a global grain, before any filter runs.</summary>
internal sealed class InterleavingPredicates(IServiceProvider services) : IConfigureGrainContextProvider, IConfigureGrainContext
{
    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        // Orleans never asks the predicate of a reentrant class.
        var isReentrant = properties.Properties.TryGetValue(WellKnownGrainTypeProperties.Reentrant, out var value) && bool.Parse(value);
        var isAsked = !isReentrant && properties.Properties.ContainsKey(WellKnownGrainTypeProperties.MayInterleavePredicate);
        configurator = isAsked && services.GetRequiredService<GlobalTypes>().Contains(grainType) ? this : null;
        return configurator is not null;
    }

    public void Configure(IGrainContext context) =>
        IncomingCalls.ConvertForPredicates(context, static request => request is Envelope envelope ? envelope.Inner : request);
}

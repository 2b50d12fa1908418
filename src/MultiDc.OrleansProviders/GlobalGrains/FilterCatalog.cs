using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Client.OrleansInternals;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Knows which of the application's classes can refuse a call in this silo before its method runs.</summary>
internal sealed class FilterCatalog(IServiceProvider services, IOptions<MultiDcGlobalGrainOptions> options, SiloWarnings warnings)
{
    private readonly ConcurrentDictionary<(Type Grain, Type Request), CacheScope> scopes = new();

    private Type[] SiloFilters => field ??= [.. OfApplication(OrleansRuntime.IncomingFiltersOf(services))];

    /// <summary>The classes of those filters that are neither Orleans' nor MultiDc's.</summary>
    public static IEnumerable<Type> OfApplication(IEnumerable<IIncomingGrainCallFilter> filters) =>
        filters.Select(ApplicationFilters.TypeOf).Where(IsOfApplication);

    /// <inheritdoc cref="CacheScopeProbe"/>
    public CacheScope ScopeOf(Type grainClass, Type request) =>
        scopes.GetOrAdd((grainClass, request), static (call, self) => self.FindScope(call.Grain, call.Request), this);

    private static bool IsOfApplication(Type filter) =>
        IsOfOrleansCore(filter) ? !OrleansFilters.IsBuiltIn(filter) : GlobalTypes.IsOfApplication(filter);

    private static bool IsOfOrleansCore(Type type) => type.Assembly == typeof(IClusterClient).Assembly;

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    private CacheScope FindScope(Type grainClass, Type request)
    {
        List<Type> filters = [.. SiloFilters];
        if (grainClass.IsAssignableTo(typeof(IIncomingGrainCallFilter)))
        {
            filters.Add(grainClass);
        }

        // A class that [InvokableBaseType] names runs its own code around the method.
        if (request.BaseType is { } requestClass && requestClass.Assembly != typeof(RequestBase).Assembly)
        {
            filters.Add(requestClass);
        }

        if (filters.Find(filter => !IsSkippable(filter)) is not { } needed)
        {
            return filters is [] ? CacheScope.AllCallers : CacheScope.OneCaller;
        }

        var name = IsOfOrleansCore(needed) ? "a call filter that is a delegate" : DefinitionOf(needed).FullName;
        warnings.Add($"[CachedRead] results of {DefinitionOf(grainClass).FullName} are not cached, because a hit would skip {name}. "
            + $"If that is safe, add the filter's class to {nameof(MultiDcGlobalGrainOptions.SkippableFilters)}.");
        return CacheScope.None;
    }

    private bool IsSkippable(Type filter) =>
        options.Value.SkippableFilters.Contains(filter) || options.Value.SkippableFilters.Contains(DefinitionOf(filter));
}

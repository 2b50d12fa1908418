using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <inheritdoc/>
internal sealed class ApplicationClusters(LocalSilo silo, GlobalTypes types) : IApplicationClusters
{
    // It is not in the request context, which would pass it on to the grain's own calls.
    private static readonly AsyncLocal<Destination?> Current = new();

    public IReadOnlyList<string> Running => silo.State is { HasHadLease: true } state
        ? [.. state.View.Clusters.Select(static cluster => cluster.Key).Union([state.Cluster]).Order(StringComparer.Ordinal)]
        : [];

    public static bool MayCross(IInvokable? request) => request is not null && MayCross(request.GetInterfaceType());

    /// <summary>The other cluster that the caller has named for this call. Null for an ordinary call.</summary>
    public static string? DestinationOf(IOutgoingGrainCallContext context)
    {
        if (Current.Value is not { } destination || destination.Grain != context.TargetId || OrleansRuntime.IsCancellation(context))
        {
            return null;
        }

        return context.Request is IOutgoingGrainCallFilter
            ? throw new NotSupportedException($"{context.MethodName} is transactional, so it cannot be called in a named cluster.")
            : destination.Cluster;
    }

    public async Task<TResult> CallAsync<TGrain, TResult>(string cluster, TGrain grain, Func<TGrain, Task<TResult>> call)
        where TGrain : IGrain
    {
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(call);
        if (!MayCross(typeof(TGrain)))
        {
            throw new ArgumentException($"Other clusters cannot call {typeof(TGrain)}. Mark it [CrossCluster].", nameof(grain));
        }

        var id = grain.GetGrainId();
        if (types.Contains(id.Type))
        {
            throw new ArgumentException($"{id} is global. Call it directly, or mark its class [ClusterGrain].", nameof(grain));
        }

        Current.Value = cluster == silo.State.Cluster ? null : new(id, cluster);
        return await call(grain).ConfigureAwait(false);
    }

    private static bool MayCross(Type grainInterface) => grainInterface.IsDefined(typeof(CrossClusterAttribute), inherit: false);

    private sealed record Destination(GrainId Grain, string Cluster);
}

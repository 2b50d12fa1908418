namespace MultiDc.OrleansProviders;

/// <summary>
/// Lists the Orleans clusters of this application, and calls the grains of a chosen one. It is a service of every silo that has global
/// grains, and sends no request to MultiDc.
/// </summary>
public interface IApplicationClusters
{
    /// <summary>
    /// The sorted <c>ClusterId</c>s of this cluster and of all others in which a silo has a lease. A lost cluster remains until its
    /// leases expire. The list is empty until this silo has had its first lease.
    /// </summary>
    IReadOnlyList<string> Running { get; }

    /// <summary>Calls the activation that a grain has in one cluster. The call runs at most once, and is not retried.</summary>
    /// <typeparam name="TGrain">An interface with <see cref="CrossClusterAttribute"/>.</typeparam>
    /// <typeparam name="TResult">The result of the grain's method.</typeparam>
    /// <param name="cluster">The <c>ClusterId</c>, which may be this silo's own.</param>
    /// <param name="grain">A grain that is not global, such as one with <see cref="ClusterGrainAttribute"/>.</param>
    /// <param name="call">Calls a method of the grain.</param>
    /// <exception cref="ArgumentException">The grain is global, or its interface lacks the attribute.</exception>
    /// <exception cref="GlobalGrainUnavailableException">No silo of that cluster can be reached. The call has not run.</exception>
    /// <exception cref="GlobalGrainOutcomeUnknownException">The link has ended during the call.</exception>
    Task<TResult> CallAsync<TGrain, TResult>(string cluster, TGrain grain, Func<TGrain, Task<TResult>> call)
        where TGrain : IGrain;
}

/// <summary>
/// Lets the silos of other clusters call the methods that this grain interface declares, with <see cref="IApplicationClusters"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Interface)]
public sealed class CrossClusterAttribute : Attribute;

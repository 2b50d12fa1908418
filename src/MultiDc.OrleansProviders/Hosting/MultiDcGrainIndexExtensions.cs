using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Queries;

namespace Orleans.Hosting;

/// <summary>Adds indexes on grain state to a silo.</summary>
public static class MultiDcGrainIndexExtensions
{
    /// <summary>Maintains an index with every write of its state, so that <see cref="IGrainQueries"/> can find grains by it.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the state must be in a MultiDc grain storage without <c>CopyFrom</c>, in a keyspace that is partitioned by hash. It
    /// must be neither transactional nor journaled. Otherwise the silo does not start.
    /// </para>
    /// <para>
    /// Defaults: one of the silos that declare the index builds it in the background. Silos without the index may keep writing the state.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// var byCustomer = new GrainIndex&lt;OrderGrain, Order, string&gt;("by-customer", order => order.Customer);
    /// builder.UseOrleans(silo => silo.UseMultiDcApplication("shop").AddMultiDcGrainIndex(byCustomer));
    /// </code>
    /// </example>
    public static ISiloBuilder AddMultiDcGrainIndex<TGrain, TState, TValue>(
        this ISiloBuilder builder, GrainIndex<TGrain, TState, TValue> index)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(index);
        return builder.ConfigureServices(services =>
        {
            services.AddSingleton<IDeclaredIndex>(index);
            services.TryAddSingleton<GrainIndexes>();
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigurationValidator, IndexLifecycle>());
            services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, IndexLifecycle>());
        });
    }
}

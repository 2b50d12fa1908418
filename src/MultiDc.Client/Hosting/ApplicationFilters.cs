using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using MultiDc.Client.OrleansInternals;
using MultiDc.Grains;

namespace MultiDc.Client.Hosting;

/// <summary>
/// Lets the application's grain call filters skip MultiDc's calls. They are written for the application's calls: one that demands a user
/// or a tenant would stop replication, and one that adds to the request context would send types that other silos do not know.
/// </summary>
/// <remarks>
/// Orleans asks the container for all filters at once. So the list itself is registered, and filters can be added before or after MultiDc.
/// </remarks>
internal static partial class ApplicationFilters
{
    /// <summary>Applies to the calls that a client or silo makes.</summary>
    /// <param name="services">The services of the client or silo.</param>
    /// <param name="server">The assembly with the grain interfaces of silos. Null in a client.</param>
    public static void SkipOutgoing(IServiceCollection services, Assembly? server) =>
        services.Replace(ServiceDescriptor.Singleton<IEnumerable<IOutgoingGrainCallFilter>>(provider =>
            new FilterList<IOutgoingGrainCallFilter>(
                services, provider, filter => IsOfApplication(filter, server) ? new Outgoing(filter, server) : filter)));

    /// <summary>Applies to the calls that a silo receives.</summary>
    /// <param name="services">The services of the silo.</param>
    /// <param name="server">The assembly with the grain interfaces of silos.</param>
    /// <param name="isGuarded">True if MultiDc checks its callers. Otherwise somebody may believe that a filter does.</param>
    public static void SkipIncoming(IServiceCollection services, Assembly server, bool isGuarded) =>
        services.Replace(ServiceDescriptor.Singleton<IEnumerable<IIncomingGrainCallFilter>>(provider =>
            new FilterList<IIncomingGrainCallFilter>(services, provider, filter =>
            {
                if (!IsOfApplication(filter, server))
                {
                    return filter;
                }

                // Nobody takes the grain storage's filter for a guard.
                if (filter.GetType().Assembly.GetName().Name != "MultiDc.OrleansProviders")
                {
                    var logger = provider.GetRequiredService<ILogger<Incoming>>();
                    LogSkipped(logger, isGuarded ? LogLevel.Information : LogLevel.Warning, filter.GetType());
                }

                return new Incoming(filter, server);
            })));

    /// <summary>The class of a filter as it was registered.</summary>
    public static Type TypeOf(IIncomingGrainCallFilter filter) => filter is Incoming skipping ? skipping.FilterType : filter.GetType();

    // Orleans' own filters, such as those for traces, see all calls.
    private static bool IsOfApplication(object filter, Assembly? server) =>
        filter.GetType().Assembly != server && !OrleansFilters.IsBuiltIn(filter.GetType());

    private static bool IsOwn(IGrainCallContext call, Assembly? server) =>
        call.Request.GetInterfaceType().Assembly is var assembly && (assembly == typeof(IReplicaGrain).Assembly || assembly == server);

    [LoggerMessage(
        EventId = 4020,
        Message = "The grain call filter {Filter} does not see calls to MultiDc, so it does not guard keys. MultiDc:Access does that. "
            + "MultiDc:ShowCallsToFilters shows it these calls")]
    private static partial void LogSkipped(ILogger logger, LogLevel level, Type filter);

    private sealed class Outgoing(IOutgoingGrainCallFilter filter, Assembly? server) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) => IsOwn(context, server) ? context.Invoke() : filter.Invoke(context);
    }

    private sealed class Incoming(IIncomingGrainCallFilter filter, Assembly server) : IIncomingGrainCallFilter
    {
        public Type FilterType => filter.GetType();

        // The ticks of a grain's timers pass the filters too, as calls to an interface of Orleans.
        public Task Invoke(IIncomingGrainCallContext context) =>
            IsOwn(context, server) || (context.Grain.GetType().Assembly == server && context.SourceId == context.TargetId)
                ? context.Invoke()
                : filter.Invoke(context);
    }

    /// <summary>The registered filters, in their order. It disposes of those that it has created, as the container would.</summary>
    private sealed class FilterList<TFilter> : IEnumerable<TFilter>, IDisposable, IAsyncDisposable
    {
        private readonly List<TFilter> filters = [];
        private readonly List<object> created = [];

        public FilterList(IServiceCollection services, IServiceProvider provider, Func<TFilter, TFilter> wrap)
        {
            foreach (var known in services.Where(static service => service.ServiceType == typeof(TFilter) && !service.IsKeyedService))
            {
                if (known.ImplementationInstance is not { } filter)
                {
                    filter = known.ImplementationFactory?.Invoke(provider)
                        ?? ActivatorUtilities.CreateInstance(provider, known.ImplementationType!);
                    created.Add(filter);
                }

                filters.Add(wrap((TFilter)filter));
            }
        }

        public IEnumerator<TFilter> GetEnumerator() => filters.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        public void Dispose() => created.OfType<IDisposable>().ToList().ForEach(static filter => filter.Dispose());

        public async ValueTask DisposeAsync()
        {
            foreach (var filter in created)
            {
                if (filter is IAsyncDisposable disposable)
                {
                    await disposable.DisposeAsync().ConfigureAwait(false);
                }
                else
                {
                    (filter as IDisposable)?.Dispose();
                }
            }
        }
    }
}

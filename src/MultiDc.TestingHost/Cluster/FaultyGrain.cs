using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.Routing.Links;
using Orleans.Concurrency;

namespace MultiDc.TestingHost.Cluster;

/// <summary>
/// A reference to a grain of another datacenter, whose calls and answers suffer the <see cref="NetworkFaults"/>. MultiDc gets all such
/// references from its links, and these from their grain factory. A call filter would not do: MultiDc keeps its calls from filters.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class FaultyGrain : DispatchProxy
{
    // Longer than the time limits that MultiDc's callers set for an attempt. So they get no answer, and no early failure.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);
    private static readonly ConcurrentDictionary<MethodInfo, Call> Calls = new();

    private object grain = null!;
    private Func<ValueTask<bool>> travel = null!;

    private delegate Task Call(FaultyGrain self, Func<Task> send);

    /// <summary>Gives the links that are registered a grain factory that returns such references.</summary>
    public static void AddTo(IServiceCollection services, MultiDcTestCluster cluster, DatacenterId local)
    {
        var create = services.Last(static service => service.ServiceType == typeof(IDatacenterLinks)).ImplementationFactory!;
        services.RemoveAll<IDatacenterLinks>().AddSingleton(provider =>
        {
            // A lock must not be renewed around a cut.
            var links = (IDatacenterLinks)create(new Services(provider, Wrap));
            (links as DatacenterLinks)?.OwnSilos = null;
            return links;
        });

        // The key of a grain is its datacenter, or the address of a replica there. Other grains answer anywhere.
        object Wrap(Type type, string key, object grain)
        {
            var remote = ReplicaAddress.TryParse(key, out var replica) ? replica.Datacenter : new(key);
            if (remote == local || !cluster.Options.Datacenters.Contains(remote.Value))
            {
                return grain;
            }

            var faulty = (FaultyGrain)Create(type, typeof(FaultyGrain));
            (faulty.grain, faulty.travel) = (grain, () => cluster.Network.TravelAsync(local, remote));
            return faulty;
        }
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Calls.GetOrAdd(targetMethod!, CallOf)(
        this, () => (Task)targetMethod!.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, args, null)!);

    private static Call CallOf(MethodInfo method) =>
        method.IsDefined(typeof(OneWayAttribute)) ? SendOneWay
        : method.ReturnType == typeof(Task) ? CallAsync
        : typeof(FaultyGrain).GetMethod(nameof(AskAsync), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(method.ReturnType.GenericTypeArguments).CreateDelegate<Call>();

    private static Task SendOneWay(FaultyGrain self, Func<Task> send)
    {
        // The sender does not wait while its message travels.
        var sending = SendAsync();
        return sending.IsCompleted ? sending : Task.CompletedTask;

        async Task SendAsync()
        {
            if (await self.travel())
            {
                await send();
            }
        }
    }

    private static async Task CallAsync(FaultyGrain self, Func<Task> send)
    {
        await self.ArriveAsync();
        await send();
        await self.ArriveAsync();
    }

    private static async Task<T> AskAsync<T>(FaultyGrain self, Func<Task> send)
    {
        await self.ArriveAsync();
        var answer = await (Task<T>)send();
        await self.ArriveAsync();
        return answer;
    }

    private async ValueTask ArriveAsync()
    {
        if (!await travel())
        {
            await Task.Delay(Silence);
            throw new TimeoutException("the test has cut the connection between the datacenters");
        }
    }

    private sealed class Services(IServiceProvider inner, Func<Type, string, object, object> wrap) : IServiceProvider
    {
        public object? GetService(Type serviceType)
        {
            var service = inner.GetService(serviceType);
            if (serviceType != typeof(IGrainFactory) && serviceType != typeof(IClusterClient))
            {
                return service;
            }

            var factory = (Factory)Create(serviceType, typeof(Factory));
            (factory.Inner, factory.Wrap) = (service!, wrap);
            return factory;
        }
    }

    internal class Factory : DispatchProxy
    {
        public object Inner { get; set; } = null!;

        public Func<Type, string, object, object> Wrap { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var result = targetMethod!.Invoke(Inner, BindingFlags.DoNotWrapExceptions, null, args, null);
            return targetMethod is { Name: nameof(IGrainFactory.GetGrain), IsGenericMethod: true } && args is [string key, ..]
                ? Wrap(targetMethod.ReturnType, key, result!)
                : result;
        }
    }
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Hosting;

/// <summary>Connects deadlines to a silo with global grains. Nothing runs unless one of its classes has a handler.</summary>
internal static class DeadlineServices
{
    public static void AddDeadlines(this IServiceCollection services) => services
        .AddSingleton(static provider => new DeadlineClock(provider.GetRequiredService<LocalSilo>().Time))
        .AddSingleton<DeadlineMetrics>()
        .AddSingleton(CreateTimers)
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>, Lifecycle>()
        .AddKeyedTransient<IGrainExtension>(
            typeof(IDeadlineExtension),
            static (provider, _) => new DeadlineExtension(provider.GetRequiredService<IGrainContextAccessor>().GrainContext));

    private static DeadlineTimers CreateTimers(IServiceProvider services)
    {
        var connection = new ProviderConnection(services, services.GetRequiredService<OwnershipOptions>());
        return new(
            new OrleansSilo(services.GetRequiredService<LocalSilo>(), services.GetRequiredService<IGrainFactory>()),
            new(connection.Keyspace, new(connection.Keys)), services.GetRequiredService<DeadlineClock>(),
            services.GetRequiredService<DeadlineMetrics>(), services.GetRequiredService<ILogger<DeadlineTimers>>(), new());
    }

    private static DeadlineWaker CreateWaker(IServiceProvider services)
    {
        var scans = new ProviderConnection(services, services.GetRequiredService<OwnershipOptions>()) { Queue = QueueKind.Background };
        return new(
            services.GetRequiredService<DeadlineTimers>(), new(scans.Keyspace), services.GetRequiredService<DeadlineMetrics>(),
            services.GetRequiredService<ILogger<DeadlineWaker>>());
    }

    private sealed class OrleansSilo(LocalSilo silo, IGrainFactory grains) : IDeadlineSilo
    {
        private static readonly GrainInterfaceType Extension = GrainInterfaceType.Create(DeadlineExtension.InterfaceName);

        public ApplicationView View => silo.View;

        public int EndedHolds => silo.EndedHolds;

        public string? Lease => silo.Lease?.Record.Id;

        public Task<bool> CallAsync(StoredDeadline deadline) =>
            ((IDeadlineExtension)grains.GetGrain(deadline.GrainId, Extension)).RunAsync(deadline.Name, deadline.Id);
    }

    private sealed class Lifecycle(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        // It stops before the silo hands over its global grains.
        private const int Stage = ServiceLifecycleStage.Active + 2;

        private readonly CancellationTokenSource stopping = new();

        public void Participate(ISiloLifecycle lifecycle) =>
            lifecycle.Subscribe(nameof(Deadline), Stage, StartAsync, _ => stopping.CancelAsync());

        public void Dispose() => stopping.Cancel();

        private Task StartAsync(CancellationToken cancellationToken)
        {
            if (services.GetRequiredService<GlobalGrainRules>().FindDeadlineTypes() is not null)
            {
                var waker = CreateWaker(services);
                Task.Run(() => waker.RunAsync(stopping.Token), CancellationToken.None).Ignore();
            }

            return Task.CompletedTask;
        }
    }
}

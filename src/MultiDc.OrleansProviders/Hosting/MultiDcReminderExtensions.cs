using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Clocks;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;

namespace Orleans.Hosting;

/// <summary>Adds reminders in MultiDc to a silo.</summary>
public static class MultiDcReminderExtensions
{
    // A cluster can take a reminder over only when it has read it. Orleans' default is five minutes.
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(30);

    /// <summary>Keeps reminders in MultiDc. If several clusters share them, only one of them fires each tick.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the host's MultiDc client. Silos fetch changed reminders every 30 seconds, and claim each
    /// tick with a write. A reminder's latest tick fires once if it certainly has not run, however late.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService());
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDcReminderService(this ISiloBuilder builder) =>
        builder.UseMultiDcReminderService(static (MultiDcReminderTableOptions _) => { });

    /// <inheritdoc cref="UseMultiDcReminderService(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcReminderService(this ISiloBuilder builder, Action<MultiDcReminderTableOptions> configureOptions) =>
        builder.UseMultiDcReminderService(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcReminderService(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcReminderService(
        this ISiloBuilder builder, Action<OptionsBuilder<MultiDcReminderTableOptions>> configureOptions) =>
        builder.ConfigureServices(services => services.UseMultiDcReminderService(configureOptions));

    /// <inheritdoc cref="UseMultiDcReminderService(ISiloBuilder)"/>
    public static IServiceCollection UseMultiDcReminderService(this IServiceCollection services) =>
        services.UseMultiDcReminderService(static (MultiDcReminderTableOptions _) => { });

    /// <inheritdoc cref="UseMultiDcReminderService(ISiloBuilder)"/>
    public static IServiceCollection UseMultiDcReminderService(
        this IServiceCollection services, Action<MultiDcReminderTableOptions> configureOptions) =>
        services.UseMultiDcReminderService(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcReminderService(ISiloBuilder)"/>
    public static IServiceCollection UseMultiDcReminderService(
        this IServiceCollection services, Action<OptionsBuilder<MultiDcReminderTableOptions>> configureOptions)
    {
        services.AddProvider("reminder service", Options.DefaultName, configureOptions);
        services.ConfigureFormatter<MultiDcReminderTableOptions>();
        services.AddReminders();
        PlacementFailures.StartMarking();
        services.TryAddSingleton<MultiDcReminderTable>();
        services.AddSingleton<IReminderTable>(static provider => provider.GetRequiredService<MultiDcReminderTable>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static provider => provider.GetRequiredService<MultiDcReminderTable>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, TickFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, TickFilter>());
        services.TryAddSingleton(CreateClaims);
        services.TryAddSingleton<RemindableClasses>();
        services.TryAddSingleton(CreateHorizon);
        services.TryAddSingleton<MissedTicks>();
        services.TryAddSingleton<OpenTicks>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<OpenTicks>());
        services.TryAddSingleton(static provider => ActivatorUtilities.CreateInstance<TickDelivery>(provider, TimeOf(provider)));
        services.AddOrderedDeactivation();
        services.AddClusterAdmission();

        // It comes first, so that the application's own setting wins.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<ReminderOptions>>(static provider =>
            new ConfigureOptions<ReminderOptions>(reminders =>
            {
                if (provider.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName).ClaimTicks)
                {
                    reminders.RefreshReminderListPeriod = RefreshPeriod;
                }
            })));
        return services;
    }

    // A claim that waits during a suspension of the machine must know how late it is.
    private static TimeProvider TimeOf(IServiceProvider services) =>
        BootClock.For(services.GetService<TimeProvider>() ?? TimeProvider.System);

    // An idle silo reads it at each refresh, and calls with priority start no trace.
    private static TickHorizon CreateHorizon(IServiceProvider services) => new(
        new(services, services.GetRequiredService<IOptions<MultiDcReminderTableOptions>>().Value) { Queue = QueueKind.Priority },
        services.GetRequiredService<ILogger<TickHorizon>>());

    private static TickClaims CreateClaims(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<MultiDcReminderTableOptions>>().Value;
        var membership = services.GetRequiredService<IClusterMembershipService>();
        return new(
            new(services, options) { Reads = CallKind.Tick }, options.TakeoverDelay,
            services.GetRequiredService<ILocalSiloDetails>().ClusterId, silo => membership.CurrentSnapshot.Members.ContainsKey(silo),
            TimeOf(services), services.GetRequiredService<ProviderMetrics>(), services.GetRequiredService<ILogger<TickClaims>>());
    }
}

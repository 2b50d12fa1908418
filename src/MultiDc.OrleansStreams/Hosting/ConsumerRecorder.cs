using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using Orleans.Metadata;

namespace MultiDc.OrleansStreams.Hosting;

/// <summary>
/// Records the implicit consumers of this silo, so that the streams of all clusters keep events for them while no silo has their classes.
/// If a restore or an operator deletes such a record while the silo runs, it writes the record again.
/// </summary>
internal sealed class ConsumerRecorder(IServiceProvider services, ILogger<ConsumerRecorder> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly CancellationTokenSource stopping = new();

    public static IEnumerable<ImplicitConsumer> ConsumersOf(GrainManifest manifest) => manifest.Grains
        .Select(static one => new ImplicitConsumer($"{one.Key}", StreamBindingsOf(one.Value)))
        .Where(static one => one.Bindings is not []);

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(ConsumerRecorder), ServiceLifecycleStage.Active + 1, StartAsync, _ => stopping.CancelAsync());

    public void Dispose() => stopping.Cancel();

    // Orleans names these properties "binding.INDEX.KEY". They are sorted, so that every silo derives the same record.
    private static SortedDictionary<string, string>[] StreamBindingsOf(GrainProperties grain) =>
    [
        .. grain.Properties.Select(static one => (Name: one.Key.Split('.', 3), one.Value))
            .Where(static one => one.Name is [WellKnownGrainTypeProperties.BindingPrefix, _, _])
            .GroupBy(static one => one.Name[1])
            .Select(static binding => new SortedDictionary<string, string>(
                binding.Where(static one => one.Value is not null).ToDictionary(static one => one.Name[2], static one => one.Value),
                StringComparer.Ordinal))
            .Where(static binding => binding.GetValueOrDefault(WellKnownGrainTypeProperties.BindingTypeKey)
                == WellKnownGrainTypeProperties.StreamBindingTypeValue)
            .OrderBy(static binding => string.Join(' ', binding.Values), StringComparer.Ordinal),
    ];

    private Task StartAsync(CancellationToken cancellationToken)
    {
        ImplicitConsumer[] own = [.. ConsumersOf(services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest)];
        if (own is not [])
        {
            Task.Run(() => RunAsync(own, stopping.Token), CancellationToken.None).Ignore();
        }

        return Task.CompletedTask;
    }

    private async Task RunAsync(ImplicitConsumer[] own, CancellationToken stop)
    {
        var watch = services.GetRequiredService<ApplicationWatch>();
        var keyspace = services.GetRequiredService<StreamKeyspace>();
        var byKey = own.ToDictionary(keyspace.ApplicationKeys.Consumer);
        while (!stop.IsCancellationRequested)
        {
            var next = watch.Refreshed;
            var missing = byKey.Where(one => !watch.View.Consumers.ContainsKey(one.Key));
            await Task.WhenAll(missing.Select(one => RecordAsync(keyspace, one.Key, one.Value)));
            await next.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RecordAsync(StreamKeyspace keyspace, string key, ImplicitConsumer consumer)
    {
        try
        {
            await keyspace.Queued.BatchAsync([Conditions.Is(key, 0)], [Do.PutBytes(key, StoredValue.OfJson(consumer))]);
        }
        catch (Exception exception)
        {
            // A silo without a lease already reports what is wrong.
            var hasLease = !stopping.IsCancellationRequested && services.GetRequiredService<LocalSilo>().Lease is not null;
            var level = hasLease ? StreamLog.LevelOf(exception) : LogLevel.Debug;
            logger.NotRecorded(level, consumer.Type, exception.Message);
        }
    }
}

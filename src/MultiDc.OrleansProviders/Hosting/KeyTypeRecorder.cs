using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Adds this silo's classes to the application's <see cref="GrainKeyTypes"/>, which the commands and the console read.</summary>
internal sealed partial class KeyTypeRecorder(IServiceProvider services, ILogger<KeyTypeRecorder> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);

    /// <summary>Null for a class whose interfaces have different key types, or none.</summary>
    public static GrainKeyType? KeyTypeOf(Type grainClass)
    {
        var isInteger = Is<IGrainWithIntegerKey>() || Is<IGrainWithIntegerCompoundKey>();
        var isGuid = Is<IGrainWithGuidKey>() || Is<IGrainWithGuidCompoundKey>();
        return (Is<IGrainWithStringKey>(), isInteger, isGuid) switch
        {
            (true, false, false) => GrainKeyType.String,
            (false, true, false) => GrainKeyType.Integer,
            (false, false, true) => GrainKeyType.Guid,
            _ => null,
        };

        bool Is<T>() => grainClass.IsAssignableTo(typeof(T));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        var stop = new CancellationTokenSource();

        // The replicas of a silo that hosts MultiDc start after it. Other silos write beside their search for a second cluster.
        var waits = !services.HostsMultiDc();
        lifecycle.Subscribe(
            nameof(KeyTypeRecorder), waits ? ServiceLifecycleStage.AfterRuntimeGrainServices + 1 : ServiceLifecycleStage.Active,
            start =>
            {
                var first = Task.Run(() => TryRecordAsync(stop.Token), start);
                RetryAsync(first, stop.Token).Ignore();
                return waits ? first.WaitAsync(start) : Task.CompletedTask;
            },
            _ => stop.CancelAsync());
    }

    private static async Task RecordAsync(ApplicationRecords place, GrainKeyTypes own, CancellationToken stop)
    {
        var key = place.Keys.KeyTypes;
        while (true)
        {
            var stored = await place.Keyspace.GetEntryAsync(key, stop).ConfigureAwait(false);
            var merged = GrainKeyTypes.Of(stored).With(own).ToRecord();
            if (stored is not null && stored.Value.Span.SequenceEqual(merged))
            {
                return;
            }

            var isUnchanged = Conditions.Unchanged(key, stored);
            if ((await place.Keyspace.BatchAsync([isUnchanged], [Do.PutBytes(key, merged)], stop).ConfigureAwait(false)).Succeeded)
            {
                return;
            }
        }
    }

    private async Task RetryAsync(Task<bool> attempt, CancellationToken stop)
    {
        var time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        while (!await attempt.ConfigureAwait(false))
        {
            await Task.Delay(RetryPause, time, stop).ConfigureAwait(false);
            attempt = TryRecordAsync(stop);
        }
    }

    // False if another attempt can succeed. The application does not depend on the record, so nothing here fails its start.
    private async Task<bool> TryRecordAsync(CancellationToken stop)
    {
        try
        {
            var own = FindOwnTypes();
            await Task.WhenAll(FindPlaces().Select(place => RecordAsync(place, own, stop))).ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (!stop.IsCancellationRequested)
        {
            LogNotRecorded(logger, exception.Message);
            return exception is MultiDcRejectedException { IsTransient: false, Reason: not RejectionReason.UnknownKeyspace };
        }
    }

    private GrainKeyTypes FindOwnTypes() => new((
        from grain in new DeclaredStates(services).AllClasses
        where GlobalTypes.IsOfApplication(grain.Value)
        let keyType = KeyTypeOf(grain.Value)
        where keyType is not null
        select KeyValuePair.Create($"{grain.Key}", keyType.Value)).ToDictionary());

    private IEnumerable<ApplicationRecords> FindPlaces()
    {
        var stored = new StoredPlaces(services).Find()
            .Select(place => new ProviderConnection(services, place.Options) { Queue = QueueKind.Priority })
            .Select(static connection => new ApplicationRecords(connection.Keyspace, connection.Keys));
        return stored.Concat(services.GetServices<ApplicationRecords>()).DistinctBy(static one => (one.Keyspace.Name, one.Keys.KeyTypes));
    }

    [LoggerMessage(6396, LogLevel.Debug, "The key types of the grain classes are not recorded, so commands may ask for them: {Reason}")]
    private static partial void LogNotRecorded(ILogger logger, string reason);
}

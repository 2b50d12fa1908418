using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>
/// Makes an Orleans client leave a gateway as soon as its silo is declared dead. A lost machine closes no connection, so the client would
/// send calls to it until the next refresh of its list, which is up to a minute later.
/// </summary>
internal sealed partial class GatewayWatch(IServiceProvider services, ClusterStore store, ILogger<GatewayWatch> logger)
    : ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
{
    private readonly CancellationTokenSource stopping = new();
    private HashSet<SiloAddress> active = [];

    public void Participate(IClusterClientLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(GatewayWatch), ServiceLifecycleStage.Active,
        _ =>
        {
            Task.Run(() => RunAsync(stopping.Token), CancellationToken.None).Ignore();
            return Task.CompletedTask;
        },
        _ => stopping.CancelAsync());

    public void Dispose() => stopping.Cancel();

    private Task RunAsync(CancellationToken stop)
    {
        var retry = new Retry(TimeProvider.System);
        var loop = new WatchLoop(retry)
        {
            Open = () => Task.FromResult(store.Keyspace.WatchKeyAsync(store.TableKey, stop)),
            OnBatch = async (batch, isFirst) =>
            {
                foreach (var change in batch.Events)
                {
                    Follow(change.Entry);
                }

                if (isFirst)
                {
                    Follow(await store.GetTableAsync(stop).ConfigureAwait(false));
                }

                return true;
            },
            OnBehind = exception => LogNotWatched(logger, LogLevel.Debug, exception.Message),
            OnFailure = exception =>
            {
                var level = exception is not MultiDcException && retry.IsNews(exception) ? LogLevel.Warning : LogLevel.Debug;
                LogNotWatched(logger, level, exception.Message);
            },
        };
        return loop.RunAsync(stop);
    }

    // A silo that shuts down is not dead at once. It tells its clients itself, and they keep its connection for the last responses.
    private void Follow(KeyValueEntry? table)
    {
        if (table is null)
        {
            return;
        }

        var members = StoredValue.JsonOf<StoredTable>(table).Members;
        if (members.Any(member => member.Status == SiloStatus.Dead && active.Contains(member.Silo)))
        {
            // Orleans logs a failure itself. Closing a connection to a lost machine can take long, so the watch does not wait.
            OrleansGateways.RefreshAsync(services).Ignore();
        }

        active = [.. members.Where(static member => member.Status == SiloStatus.Active).Select(static member => member.Silo)];
    }

    [LoggerMessage(EventId = 6305, Message = "The membership table is not watched, so a lost gateway may be noticed late: {Reason}")]
    private static partial void LogNotWatched(ILogger logger, LogLevel level, string reason);
}

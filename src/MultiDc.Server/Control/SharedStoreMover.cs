using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Control;

/// <summary>
/// Where silos share a store, hashing decides which one runs a replica. If silos come or are drained, this job lets the replicas that
/// belong elsewhere leave this silo, one after the other. Each one is called afterwards, because nobody else may call it for long.
/// </summary>
internal sealed partial class SharedStoreMover(
    SharedStore store, DatacenterSiloChooser chooser, LocalReplicas locals, ILocalSiloDetails self, IGrainFactory grains,
    SiloAuthenticator gate, TimeProvider time, ILogger<SharedStoreMover> logger)
    : IBackgroundJob
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private (long, long)? settled;

    public TimeSpan? NextPause(Periods periods) => periods.LocalCheck;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var view = chooser.View;
        if (view != settled && (await store.FindOthersAsync()).Count > 0)
        {
            foreach (var replica in locals.All)
            {
                await MoveAsync(replica, stoppingToken);
            }
        }

        settled = view;
    }

    public void LogFailure(Exception exception) => LogNotMoved(logger, exception.Message);

    private async Task MoveAsync(ReplicaAddress replica, CancellationToken stoppingToken)
    {
        if (await chooser.IsElsewhereAsync(replica.ToString(), self.SiloAddress))
        {
            await locals.LeaveAsync(replica);
            LogLeft(logger, replica);
            await gate.Sign(grains.GetGrain<IReplicaGrain>(replica.ToString())).GetStatusAsync().WaitAsync(Patience, time, stoppingToken);
        }
    }

    [LoggerMessage(1131, LogLevel.Information, "Replica {Replica} leaves this silo. Another one with the same store runs it now")]
    private static partial void LogLeft(ILogger logger, ReplicaAddress replica);

    [LoggerMessage(1132, LogLevel.Debug, "Cannot look which replicas belong on other silos with the same store: {Reason}")]
    private static partial void LogNotMoved(ILogger logger, string reason);
}

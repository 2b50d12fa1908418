using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Control;

/// <summary>After a start, continues with the replicas that were moving here, and erases what is left of those that have left.</summary>
internal sealed partial class MoveSweeper(
    IReplicaStore store, SharedStore shared, ReplicaRecords records, HomeClaims claims, LocalReplicas locals, ErasedReplicas erasures,
    IGrainFactory grains, SiloAuthenticator gate, TimeProvider time, ILogger<MoveSweeper> logger) : IBackgroundJob
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private int runs;

    public TimeSpan? NextPause(Periods periods) =>
        TimeSpan.FromSeconds(Math.Min(Math.ScaleB(periods.FirstMoveSweep.TotalSeconds, runs), periods.LongestMoveSweep.TotalSeconds));

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        runs++;

        // Replicas do not move between silos that share a store, and those of the others are not this silo's business.
        if ((await shared.FindOthersAsync()).Count > 0)
        {
            return;
        }

        foreach (var name in await store.ListReplicasAsync(stoppingToken))
        {
            if (ReplicaAddress.TryParse(name.Value, out var replica) && !locals.Contains(replica))
            {
                await SweepAsync(replica, stoppingToken);
            }
        }
    }

    public void LogFailure(Exception exception) => LogNotSwept(logger, exception.Message);

    private async Task SweepAsync(ReplicaAddress replica, CancellationToken stoppingToken)
    {
        try
        {
            var successor = await records.GetReplacedByAsync(replica);
            if (await records.IsErasedAsync(replica) || await records.IsDroppedAsync(replica) || successor?.Turn == replica.Turn())
            {
                // If its store was retired, it may have the last copy of something. So an operator decides.
                return;
            }

            if (successor is not null || await claims.HasMovedAwayAsync(replica))
            {
                await erasures.EraseAsync(replica);
            }
            else if (!replica.IsSeat() && !await records.IsSeatedAsync(replica))
            {
                // Nobody else calls it before it has its seat.
                await gate.Sign(grains.GetGrain<IReplicaGrain>(replica.ToString())).GetStatusAsync()
                    .WaitAsync(Patience, time, stoppingToken);
            }
        }
        catch (Exception exception)
        {
            stoppingToken.ThrowIfCancellationRequested();
            LogNotSwept(logger, $"{replica}: {exception.Message}");
        }
    }

    [LoggerMessage(1129, LogLevel.Debug, "Cannot continue the moves of an earlier process: {Reason}")]
    private static partial void LogNotSwept(ILogger logger, string reason);
}

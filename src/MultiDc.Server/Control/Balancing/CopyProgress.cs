using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control.Balancing;

/// <summary>How much of a replica's copy has arrived.</summary>
/// <param name="Bytes">The bytes that have arrived.</param>
/// <param name="TotalBytes">The size of the replica. Null: not counted yet.</param>
/// <param name="Took">The time since the copy began.</param>
internal sealed record CopiedPart(long Bytes, long? TotalBytes, TimeSpan Took)
{
    /// <summary>How long the rest takes if it goes on like this. Null: not known.</summary>
    public TimeSpan? TimeLeft => TotalBytes is { } total && Bytes > 0 ? Took * (Math.Max(0, total - Bytes) / (double)Bytes) : null;
}

/// <summary>Asks how far the copies of replicas are that move within this datacenter.</summary>
internal sealed partial class CopyProgress(IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<CopyProgress> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Returns how much has arrived. Null if nothing is on its way, or if nobody answers.</summary>
    /// <param name="seat">The replica that is copied.</param>
    /// <param name="member">The new member that gets the copy.</param>
    public async Task<CopiedPart?> FindAsync(ReplicaAddress seat, ReplicaAddress member)
    {
        try
        {
            if (Find(member) is not { } copy || await copy.GetArrivedAsync(gate.Own).WaitAsync(Patience, time) is not { } arrived)
            {
                return null;
            }

            var size = Find(seat) is { } original ? await original.GetSizeAsync(gate.Own).WaitAsync(Patience, time) : null;
            return new(arrived.Bytes, size, arrived.Took);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, member, exception.Message);
            return null;
        }
    }

    private IReplicaPeerGrain? Find(ReplicaAddress replica) =>
        links.TryGetLink(replica.Datacenter, out var link) && link.TryGetGrain<IReplicaPeerGrain>(replica.ToString(), out var grain)
            ? grain
            : null;

    [LoggerMessage(1189, LogLevel.Debug, "Replica {Replica} did not report how much of its copy has arrived: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, ReplicaAddress replica, string reason);
}

using MultiDc.Raft.Paxos;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Registers;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Gives this silo's acceptors the writes that they have missed. A register needs only a majority, so the others would keep a deleted value
/// until its key is written again. They get a late copy of a request that another acceptor has accepted, which Paxos always tolerates.
/// </summary>
internal sealed partial class AcceptorCatchUp(LocalReplicas locals, RingView ring, AcceptorLinks links, ILogger<AcceptorCatchUp> logger)
    : IBackgroundJob
{
    private bool hasRun;
    private bool hasSucceeded;

    public TimeSpan? NextPause(Periods periods)
    {
        if (!hasRun)
        {
            return periods.FirstPurgeCheck;
        }

        return hasSucceeded ? periods.LogPurging : periods.LongestPurgeCheck;
    }

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        hasRun = true;
        hasSucceeded = false;
        var hasFailed = false;
        foreach (var (replica, _) in locals.Pumps)
        {
            try
            {
                if (OpeningCheck.Find(ring.Ring, replica.Shard.Keyspace) is var (keyspace, own))
                {
                    await CatchUpAsync(keyspace, own, stoppingToken);
                }
            }
            catch (AcceptorUnavailableException exception)
            {
                // The other keyspaces can have their majorities.
                hasFailed = true;
                LogFailure(exception);
            }
        }

        hasSucceeded = !hasFailed;
    }

    [LoggerMessage(1943, LogLevel.Warning, "An acceptor cannot catch up, so it may keep deleted values until the next attempt")]
    public partial void LogFailure(Exception exception);

    private async Task CatchUpAsync(KeyspaceDescriptor keyspace, int own, CancellationToken stoppingToken)
    {
        ReadOnlyMemory<byte>? after = null;
        do
        {
            stoppingToken.ThrowIfCancellationRequested();
            var pages = await Task.WhenAll(keyspace.Acceptors.Select(acceptor => AcceptorPages.ReadAsync(links, acceptor, after)));
            AcceptorRows[] answered = [.. pages.Where(static page => page.Problem is null)];
            if (pages[own].Problem is not null || answered.Length <= pages.Length / 2)
            {
                throw new AcceptorUnavailableException($"too few acceptors of keyspace {keyspace.Name} answer");
            }

            var (newest, hasMore) = AcceptorPages.Merge(answered);
            foreach (var (key, accept) in AcceptorPages.FindMissed(pages[own], newest))
            {
                if ((await links.AskAsync(keyspace, own, key, PaxosCodec.Encode(accept))).Problem is { } problem)
                {
                    throw new AcceptorUnavailableException(AcceptorPages.Describe(keyspace.Acceptors[own], problem));
                }
            }

            after = hasMore ? newest[^1].Key : default(ReadOnlyMemory<byte>?);
        }
        while (after is not null);
    }
}

using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>What a replica says about its leader.</summary>
/// <param name="Leader">Null if it knows none, or did not answer.</param>
/// <param name="IsHeard">True if it receives that leader's heartbeats.</param>
internal readonly record struct LeaderNews(ReplicaPlace? Leader, bool IsHeard);

/// <summary>
/// Asks replicas who leads, for requests whose leader is late. A leader that is cut off cannot say that it has a successor, and its callers
/// would wait for their whole attempt. All requests share one inquiry of a replica, and few run at once, because an overloaded leader is
/// late too.
/// </summary>
internal sealed partial class LeaderInquiries(TimeProvider time, ILogger logger)
{
    /// <summary>The greatest number of inquiries at once. Other requests go on waiting, and ask later.</summary>
    public const int MaxRunning = 32;

    /// <summary>An inquiry without news keeps its place for this time.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(40);

    private readonly Lock access = new();
    private readonly Dictionary<(ReplicaAddress Asked, ReplicaPlace Late), Task<LeaderNews>> running = [];

    /// <summary>Returns at once if the replica names a successor of the late one, and otherwise after a pause. Never throws.</summary>
    public Task<LeaderNews> AskWhoLeadsAsync(ReplicaPlace late, ReplicaAddress asked, IReplicaGrain grain, TimeSpan timeout)
    {
        TaskCompletionSource<LeaderNews> found;
        lock (access)
        {
            if (running.TryGetValue((asked, late), out var shared))
            {
                return shared;
            }

            if (running.Count >= MaxRunning)
            {
                return PauseAsync();
            }

            found = new();
            running.Add((asked, late), found.Task);
        }

        _ = RunAsync();
        return found.Task;

        async Task RunAsync()
        {
            var news = await AskAsync(asked, grain, timeout).ConfigureAwait(false);
            if (news.Leader is null || news.Leader == late)
            {
                await PauseAsync().ConfigureAwait(false);
            }

            lock (access)
            {
                running.Remove((asked, late));
            }

            found.SetResult(news);
        }
    }

    private async Task<LeaderNews> AskAsync(ReplicaAddress asked, IReplicaGrain grain, TimeSpan timeout)
    {
        try
        {
            var status = await grain.GetStatusAsync().WaitAsync(timeout, time).ConfigureAwait(false);
            return new(status.LeaderPlace, status.HearsLeader);
        }
        catch (Exception exception)
        {
            LogNotTold(logger, asked, exception.Message);
            return default;
        }
    }

    private async Task<LeaderNews> PauseAsync()
    {
        await Task.Delay(Pause, time).ConfigureAwait(false);
        return default;
    }

    [LoggerMessage(3013, LogLevel.Debug, "Replica {Replica} did not say who leads: {Reason}")]
    private static partial void LogNotTold(ILogger logger, ReplicaAddress replica, string reason);
}

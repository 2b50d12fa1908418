using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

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
    private readonly Dictionary<(ReplicaAddress Asked, ReplicaPlace Late), Task<ReplicaPlace?>> running = [];

    /// <summary>The leader that a replica names, if it is not the late one. Otherwise null, after a pause. Never throws.</summary>
    public Task<ReplicaPlace?> FindSuccessorAsync(ReplicaPlace late, ReplicaAddress asked, IReplicaGrain grain, TimeSpan timeout)
    {
        TaskCompletionSource<ReplicaPlace?> found;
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
            var leader = await AskAsync(asked, grain, timeout).ConfigureAwait(false);
            var successor = leader is not null && leader != late ? leader : await PauseAsync().ConfigureAwait(false);
            lock (access)
            {
                running.Remove((asked, late));
            }

            found.SetResult(successor);
        }
    }

    private async Task<ReplicaPlace?> AskAsync(ReplicaAddress asked, IReplicaGrain grain, TimeSpan timeout)
    {
        try
        {
            return (await grain.GetStatusAsync().WaitAsync(timeout, time).ConfigureAwait(false)).LeaderPlace;
        }
        catch (Exception exception)
        {
            LogNotTold(logger, asked, exception.Message);
            return null;
        }
    }

    private async Task<ReplicaPlace?> PauseAsync()
    {
        await Task.Delay(Pause, time).ConfigureAwait(false);
        return null;
    }

    [LoggerMessage(3013, LogLevel.Debug, "Replica {Replica} did not say who leads: {Reason}")]
    private static partial void LogNotTold(ILogger logger, ReplicaAddress replica, string reason);
}

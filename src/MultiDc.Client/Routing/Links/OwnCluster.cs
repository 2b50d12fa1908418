using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>
/// The Orleans cluster to which a client application is connected by itself. This class regularly asks it which system it belongs to, and
/// which datacenters it can reach.
/// </summary>
internal sealed partial class OwnCluster : IAsyncDisposable
{
    private const int MaxUntold = 3;
    private static readonly TimeSpan StartPause = TimeSpan.FromMilliseconds(50);

    private readonly GrainReferences grains;
    private readonly SystemProbe probe;
    private readonly GatewaySurroundings surroundings;
    private readonly ILogger logger;
    private readonly CancellationTokenSource stopping = new();
    private readonly Task running;
    private volatile string? refusal;
    private volatile bool isKnown;

    public OwnCluster(GrainReferences grains, GatewaySurroundings surroundings)
    {
        this.grains = grains;
        this.surroundings = surroundings;
        probe = new(surroundings.ClusterId, surroundings.System);
        logger = surroundings.Loggers.CreateLogger<OwnCluster>();
        running = Background.Begin(WatchAsync);
    }

    /// <summary>What its silos have reported. Null if nothing yet.</summary>
    public SystemDescription? System => probe.Told;

    /// <summary>Why it must not be used. Null if it may.</summary>
    public string? Refusal => refusal;

    /// <summary>
    /// True if calls may be made. They wait until the silos have reported their system, which takes only a moment. An application that
    /// names a system must not speak to another. And one that does not list all datacenters must know whether it can reach the others
    /// through this cluster.
    /// </summary>
    public bool IsUsable => refusal is null && isKnown;

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.Dispose();
    }

    private async Task WatchAsync()
    {
        await Task.Yield();
        var untold = 0;
        while (!stopping.IsCancellationRequested)
        {
            var isConnected = false;
            try
            {
                // All versions of silos have this grain. If the client does not find it, it is not connected yet.
                grains.Get<IPingGrain>("own");
                isConnected = true;
                if (!isKnown)
                {
                    // Unlike the client of a gateway, the application's client cannot be replaced when it has forgotten the grains.
                    grains.RememberTypes();
                }

                var trouble = await probe.AskAsync(
                    grains, "own", surroundings.Options.PingTimeout, surroundings.Time, stopping.Token).ConfigureAwait(false);
                if (trouble is { Text: var text } && refusal != text)
                {
                    LogRefused(logger, text);
                }

                refusal = trouble?.Text;
                isKnown = true;
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                // Repeated errors count as an answer: these silos cannot report their system.
                isKnown |= isConnected && exception is not TimeoutException && ++untold >= MaxUntold;
                LogNotTold(logger, exception.Message);
            }

            await Task.Delay(isKnown ? surroundings.Options.PingInterval : StartPause, surroundings.Time, stopping.Token).ConfigureAwait(false);
        }
    }

    [LoggerMessage(3008, LogLevel.Error, "MultiDc does not use this application's own Orleans cluster: {Reason}")]
    private static partial void LogRefused(ILogger logger, string reason);

    [LoggerMessage(3009, LogLevel.Debug, "This application's Orleans cluster did not report its system: {Reason}")]
    private static partial void LogNotTold(ILogger logger, string reason);
}

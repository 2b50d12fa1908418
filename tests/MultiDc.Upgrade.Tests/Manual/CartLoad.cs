using System.Collections.Concurrent;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>Adds numbered items to the carts of the production tutorial through all applications, and records the outcomes.</summary>
internal sealed class CartLoad : IAsyncDisposable
{
    // Without it, the load takes the processors from the silos that start.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, WebProgram> applications;
    private readonly CancellationTokenSource stop = new();
    private readonly Task workers;
    private int lastItem;

    /// <summary>Starts the load. The caller may replace the applications, which are keyed by datacenter, at any time.</summary>
    public CartLoad(ConcurrentDictionary<string, WebProgram> applications)
    {
        this.applications = applications;

        // Two carts live through the whole upgrade. The others get two items each, so that no later write can cover up a lost one.
        workers = Task.WhenAll(
            WorkAsync(static _ => "ann"), WorkAsync(static _ => "bob"),
            WorkAsync(static round => $"even{round}"), WorkAsync(static round => $"odd{round}"));
    }

    public ConcurrentQueue<(string Datacenter, string Cart, string Item)> Acknowledged { get; } = [];

    public ConcurrentQueue<string> Failures { get; } = [];

    /// <summary>Waits until each application has acknowledged more writes.</summary>
    public async Task WaitForMoreAsync()
    {
        foreach (var datacenter in applications.Keys)
        {
            var before = Count();
            await Until.SeenAsync(() => Task.FromResult(Count()), now => now >= before + 40, $"{datacenter} acknowledges writes");

            int Count() => Acknowledged.Count(write => write.Datacenter == datacenter);
        }
    }

    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await workers;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        stop.Dispose();
    }

    private async Task WorkAsync(Func<int, string> cartOfRound)
    {
        for (var round = 0; !stop.IsCancellationRequested; round++)
        {
            foreach (var datacenter in applications.Keys.Shuffle())
            {
                await AddAsync(datacenter, cartOfRound(round));
                await Task.Delay(Pause);
            }
        }
    }

    private async Task AddAsync(string datacenter, string cart)
    {
        var item = $"item{Interlocked.Increment(ref lastItem)}";
        var (isSuccess, text) = await applications[datacenter].SendAsync(HttpMethod.Put, $"/carts/{cart}/{item}");
        if (isSuccess)
        {
            Acknowledged.Enqueue((datacenter, cart, item));
        }
        else
        {
            Failures.Enqueue($"{datacenter}: {text}");
        }
    }
}

using Microsoft.Extensions.Logging;
using MultiDc.SignalR.Core;
using MultiDc.SignalR.Hubs;
using MultiDc.SignalR.Routing;

namespace MultiDc.SignalR;

/// <summary>The parts that the hubs of one process share, and their loops. A process that only sends reads nothing.</summary>
internal sealed class Backplane : IDisposable
{
    private readonly CancellationTokenSource stopping = new();
    private readonly Lazy<Task> sending;
    private readonly Lazy<Task> receiving;
    private readonly Sender sender;
    private readonly Receiver receiver;

    public Backplane(IServiceProvider services, BackplaneMetrics metrics, ILogger<Backplane> logger)
    {
        var self = Guid.NewGuid();
        var routers = new Routers(services);
        sender = new(self, routers, metrics, logger);
        Server = new(sender, metrics, logger);
        receiver = new(self, routers, sender, Server, logger);
        sending = new(() => Run(sender.RunAsync));
        receiving = new(() => Run(receiver.RunAsync));
    }

    public LocalServer Server { get; }

    public void Start() => _ = sending.Value;

    /// <inheritdoc cref="Sender.Enqueue"/>
    public Task Enqueue(Message message)
    {
        Start();
        return sender.Enqueue(message);
    }

    /// <summary>Begins to read, and waits until that works. False if it does not.</summary>
    public async ValueTask<bool> ListenAsync(CancellationToken cancellationToken)
    {
        Start();
        _ = receiving.Value;
        await receiver.Ready.WaitAsync(Limits.Patience, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return receiver.Ready.IsCompleted && !stopping.IsCancellationRequested;
    }

    /// <summary>Without a goodbye, the other servers cannot tell this process from one that has crashed.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested)
        {
            await sender.EndAsync().WaitAsync(Limits.SendTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Dispose();
    }

    public void Dispose()
    {
        stopping.Cancel();
        Server.Lose(new(CloseReason.Stopping, TimeSpan.MaxValue));
    }

    // A loop must keep neither the request context nor the scheduler of the grain that happens to start it.
    private Task Run(Func<CancellationToken, Task> loop)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        var running = Task.Run(() => loop(stopping.Token));
        running.Ignore();
        return running;
    }
}

using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Http;
using MultiDc.Consul.Following;
using MultiDc.Consul.Http;
using MultiDc.Consul.Kv;
using MultiDc.Consul.Services;
using MultiDc.Consul.Upkeep;

namespace MultiDc.Consul;

/// <summary>Consul's API in one process. All its state is in the keyspace, so any number of these serve the same clients.</summary>
internal sealed partial class ConsulGateway : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly MemoryBudget memory = MemoryBudget.OfProcess();
    private readonly Store store;
    private readonly Mirror mirror;
    private readonly Door door;
    private readonly Datacenters datacenters;
    private readonly CheckNetworks networks;
    private readonly LockReleaser releaser;
    private readonly RouteTable routes;
    private readonly ConsulMetrics metrics;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly RefusalLog refusals;
    private readonly Agent agent;
    private readonly CancellationToken stopping;

    public ConsulGateway(
        IMultiDcClient client, MultiDcConsulOptions options, TimeProvider time, ILoggerFactory loggers, IMeterFactory? meters,
        CancellationToken stopping)
    {
        (this.time, this.stopping, logger, refusals) = (time, stopping, loggers.CreateLogger("MultiDc.Consul"), new(loggers, time));
        store = new(client, options.Keyspace, options.RequestTimeout);
        (mirror, door, datacenters, releaser) = (new(store), new(store), new(store), new(store, time));
        networks = new([.. options.CheckNetworks.Select(static network => System.Net.IPNetwork.Parse(network))]);
        agent = new(datacenters, options);
        var queries = new BlockingQueries(mirror, door, time, stopping);
        routes = new(
            new(store, mirror, queries, new(store, mirror, memory)), new(store, mirror, queries, releaser, datacenters),
            new(mirror, queries, datacenters, agent), new(new(store, mirror, networks, logger), datacenters, agent),
            new(store, datacenters));
        metrics = new(meters, () => queries.Waiting, () => memory.TakenBytes, () => mirror.Registry.Bytes);
    }

    /// <summary>Starts the work in the background. It ends when the application stops.</summary>
    /// <param name="url">Where the server listens.</param>
    public void Start(string? url)
    {
        // A container may keep its name and get another address.
        agent.Name = $"{Environment.MachineName}:{url?.Split(':')[^1]}";
        _ = Task.Run(() => Follower.RunAsync(store, "", mirror, logger, stopping));
        _ = Task.Run(ReleaseLocksAsync);
        _ = RepeatAsync(Reaper.Period, new Reaper(store, mirror, agent.Name, time, logger).RunOnceAsync);
        if (!networks.IsEmpty)
        {
            var checks = new CheckRunner(store, mirror, new(networks, time), datacenters.Local, metrics, time, logger);
            _ = RepeatAsync(CheckRunner.Period, () => Task.Run(() => checks.StartDue(stopping)));
        }
    }

    public async Task ServeAsync(HttpContext context)
    {
        var share = new MemoryShare(memory);
        try
        {
            var reply = await AnswerAsync(context, share);
            metrics.CountRequest(reply.Status);
            await reply.SendAsync(context);
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested)
        {
            LogGone(logger);
        }
        finally
        {
            share.KeepOnly(0);
        }
    }

    public void Dispose() => metrics.Dispose();

    private async Task<Reply> AnswerAsync(HttpContext context, MemoryShare share)
    {
        Route? route = null;
        try
        {
            (route, var name) = routes.Find(context);
            Door.RefuseBrowsers(context.Request, route.Changes);
            var request = new ConsulRequest(context, name, await door.AdmitAsync(context, route.IsOpen), share);
            request.RequireOwnScope();
            if (request.Text("dc") != Datacenters.Any)
            {
                datacenters.Require(request.Text("dc"));
            }

            await mirror.RequireKeyspaceAsync();
            return await route.Serve(request);
        }
        catch (RefusedException refusal)
        {
            refusals.Add(context, route, refusal);
            return Reply.Text(refusal.Status, refusal.Message);
        }
        catch (BadHttpRequestException exception)
        {
            return Reply.Text(exception.StatusCode, exception.Message);
        }
        catch (ObjectDisposedException)
        {
            return Reply.Text(500, "No cluster leader: this process stops");
        }
    }

    private async Task ReleaseLocksAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            using var waiter = mirror.Waiters.Add([Topic.Sessions]);
            var isDone = await TryAsync(() => releaser.ReleaseAsync(mirror.Sessions.OrphanedKeys(), stopping));
            await (isDone ? waiter.Woken.WaitAsync(stopping) : Task.Delay(RetryPause, stopping))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RepeatAsync(TimeSpan period, Func<Task> work)
    {
        using var timer = new PeriodicTimer(period, time);
        await using var stop = stopping.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            await TryAsync(work);
        }
    }

    private async Task<bool> TryAsync(Func<Task> work)
    {
        try
        {
            await work();
            return true;
        }
        catch (Exception exception)
        {
            // The follower has warned already if MultiDc does not answer.
            LogPostponed(logger, exception is RefusedException || stopping.IsCancellationRequested
                ? LogLevel.Debug : LogLevel.Warning, exception.Message);
            return false;
        }
    }

    [LoggerMessage(EventId = 7104, Message = "Consul's API tries its work in the background again: {Reason}")]
    private static partial void LogPostponed(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(7106, LogLevel.Trace, "A client of Consul's API has gone before its answer")]
    private static partial void LogGone(ILogger logger);
}

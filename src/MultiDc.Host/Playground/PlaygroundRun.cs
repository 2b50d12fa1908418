using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;
using MultiDc.Client.Locks;
using MultiDc.CommandLine;
using MultiDc.Host.NameServer;
using MultiDc.Trials.Bench;

namespace MultiDc.Host.Playground;

/// <summary>A playground, from its start to its end.</summary>
internal sealed class PlaygroundRun(PlaygroundPorts ports, Surroundings surroundings)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PlacingTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    private TimeProvider Time => surroundings.Time;

    /// <summary>Ends only by an exception.</summary>
    /// <param name="greet">Called when all is ready, with the temporary folder and whether DNS is served.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task RunAsync(Action<string, bool> greet, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var stop = ending.Token;
        using var sweeper = new Sweeper(surroundings.Error);
        using var cluster = new PlaygroundCluster(ports, sweeper, Time);
        foreach (var datacenter in Enumerable.Range(0, PlaygroundPorts.Datacenters.Count))
        {
            cluster.Start(datacenter);
        }

        using var http = CreateHttpClient();
        await using var own = new SeparateClient(MultiDcClientOptions.Parse(ports.ConnectionString), loggers: null);
        var load = new PlaygroundLoad(own.Client, Time);
        var samples = new Samples(own.Client, own.Services.GetRequiredService<IMultiDcLocks>(), http, ports, Time);
        List<Task> jobs = [cluster.WatchAsync(http, Warn, stop)];
        try
        {
            await UntilAsync(cluster, () => Task.FromResult(cluster.Describe().All(static one => one.State == SiloState.Running)), stop);
            await UntilAsync(cluster, () => samples.TryCreateAsync(stop), stop);
            jobs.AddRange(samples.KeepAsync(stop), load.RunAsync(stop));
            var hasDns = TryStartDns(own.Client, jobs, stop);
            await SpreadLeadersAsync(own, stop);

            var (routes, relay) = (new PlaygroundRoutes(cluster, load, ports), new ConsoleRelay(cluster, ports, http, stop));
            await using var console = await ConsolePort.StartAsync(ports.Console, web => routes.MapTo(web, relay.PassOnAsync), stop);
            using var consul = new ConsulRelay(cluster, ports);
            jobs.Add(consul.RunAsync(stop));
            surroundings.HasStarted();
            greet(sweeper.Folder, hasDns);
            await await Task.WhenAny(jobs);
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(jobs).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool TryStartDns(IMultiDcClient client, List<Task> jobs, CancellationToken stop)
    {
        try
        {
            jobs.Add(DnsFace.RunAsync(PlaygroundPorts.At(ports.Dns), client, stop));
            return true;
        }
        catch (CommandException exception)
        {
            Warn(exception.Message);
            return false;
        }
    }

    // Its requests end with their tokens, or with the silo's process. Streams have no time limit.
    private static HttpClient CreateHttpClient() =>
        new(new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false, MaxResponseDrainSize = 0 })
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };

    private async Task UntilAsync(PlaygroundCluster cluster, Func<Task<bool>> isDone, CancellationToken stop)
    {
        var startedAt = Time.GetTimestamp();
        while (!await isDone())
        {
            await Task.Delay(Period, Time, stop);
            cluster.RequireAlive();
            if (Time.GetElapsedTime(startedAt) > StartTimeout)
            {
                throw new CommandException(ExitCode.Unavailable, $"the datacenters have not started in {StartTimeout.TotalSeconds} s");
            }
        }
    }

    // So the loss of any datacenter moves some leaders.
    private async Task SpreadLeadersAsync(SeparateClient own, CancellationToken stop)
    {
        var placer = new LeaderPlacer(own.Client, own.Services.GetRequiredService<ClientLinks>().Links, Time, PlacingTimeout);
        DatacenterId[] datacenters = [.. PlaygroundPorts.Datacenters.Select(static name => new DatacenterId(name))];
        try
        {
            await Task.WhenAll(SiloSettings.Keyspaces.Select(keyspace => placer.PlaceAsync(keyspace, datacenters, stop)));
        }
        catch (CommandException exception)
        {
            Warn($"the leaders are not spread evenly: {exception.Message}");
        }
    }

    private void Warn(string text) => surroundings.Error.WriteLine($"multidc: {text}");
}

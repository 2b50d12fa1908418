using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Bulk;
using MultiDc.Routing.Compact;
using MultiDc.Routing.OrleansInternals;

namespace MultiDc.Routing.Links;

/// <summary>
/// An Orleans client for one gateway of another datacenter. It connects in the background, without a time limit, and reconnects when
/// necessary. There is one client for each gateway, so it is known which gateways answer. Regular pings check this and measure the round
/// trip.
/// <para>
/// A cut connection looks like silence. TCP notices it only after minutes. When the network is back, TCP still waits for its retransmission
/// timeout, which has doubled again and again. So if nothing comes back on a connection, this class closes it and opens new ones until one
/// answers. A connection that still receives bytes is only slow, and is neither reported as down nor closed.
/// </para>
/// </summary>
internal sealed partial class GatewayClient : IAsyncDisposable
{
    // The other side logs every attempt, so do not try often.
    private static readonly TimeSpan MistakePause = TimeSpan.FromSeconds(30);

    // Another system logs nothing, and a load balancer may lead to the right one at any moment.
    private static readonly TimeSpan OtherSystemPause = TimeSpan.FromSeconds(3);

    /// <summary>After this many errors in a row, the gateway is used although it has not reported its system.</summary>
    private const int MaxUntold = 3;

    private readonly Func<IHost> buildHost;
    private readonly GatewayAddress address;
    private readonly LinkLoggers clientLoggers;
    private readonly SystemProbe probe;
    private readonly bool isClient;
    private readonly bool dialsOnce;
    private readonly CpuPressure? cpu;
    private readonly LinkOptions options;
    private readonly TimeProvider time;
    private readonly LinkMetrics metrics;
    private readonly ILogger logger;
    private readonly Action<LinkTrouble?> report;
    private readonly Action disconnected;
    private readonly CancellationTokenSource stopping = new();
    private readonly ConcurrentDictionary<ConnectionContext, OpenConnection> connections = new();
    private readonly StartWatch startWatch;
    private readonly SilenceWatch silence;
    private readonly Task running;
    private readonly Lock stateGate = new();
    private readonly TaskCompletionSource firstAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IHost host;
    private CancellationTokenSource lost = new();
    private long closings;
    private long identifiedAfter = -1;
    private LinkTrouble? lastMistake;
    private bool hasAnswered;
    private int untold;
    private int hasDialed;
    private LinkTrouble? lastTrouble;
    private volatile GrainReferences? references;
    private volatile bool isUp;
    private volatile string? refusal;
    private readonly LeastRoundTrip leastRoundTrip = new();
    private long roundTripTicks;
    private long answeredAt;
    private volatile GatewayGreeting? greeting;

    /// <param name="datacenter">Whose gateway it is.</param>
    /// <param name="gateway">As it stands in the options.</param>
    /// <param name="surroundings">The process.</param>
    /// <param name="report">Called with the cause when a ping is not answered, and with null when pings are answered again.</param>
    /// <param name="disconnected">Called when a connection that had answered is closed.</param>
    /// <param name="openBulk">Opens a connection for bulk calls. Null if all calls use this one.</param>
    public GatewayClient(
        DatacenterOptions datacenter, string gateway, GatewaySurroundings surroundings, Action<LinkTrouble?> report, Action disconnected,
        Func<GatewayClient>? openBulk = null)
    {
        if (!TopologyValidation.TryParseGateway(gateway, out var name, out var port))
        {
            throw new ArgumentException($"gateway '{gateway}' is not of the form host:port", nameof(gateway));
        }

        Datacenter = new(datacenter.Name);
        Gateway = gateway;
        (options, time, metrics) = (surroundings.Options, surroundings.Time, surroundings.Metrics);
        this.report = report;
        this.disconnected = disconnected;
        logger = surroundings.Loggers.CreateLogger<GatewayClient>();
        clientLoggers = new(surroundings.Loggers);
        probe = new(surroundings.ClusterId, surroundings.System);
        isClient = surroundings.IsClient;
        dialsOnce = surroundings.DialsOnce;
        cpu = surroundings.Cpu;
        startWatch = new(options.RenewAfter, time);
        silence = new(time);
        address = new(name, port, GatewayHost.RetryDelay, surroundings.Names, time);
        var secure = surroundings.Security?.OpenTo(datacenter) ?? (static next => next);
        buildHost = () => GatewayHost.Build(
            datacenter, surroundings.ServiceId, new(address, () => !connections.IsEmpty, time) { MayDial = MayDial }, clientLoggers, Track,
            next => secure(Frame(next, surroundings)), RetryAsync, isForBulkCalls: surroundings.BulkOf is not null);
        Bulk = openBulk is null ? null : new(this, openBulk, time, metrics);
        host = buildHost();
        if (!surroundings.IsLane)
        {
            metrics.Add(this);
        }

        running = Background.Begin(RunAsync);
    }

    public DatacenterId Datacenter { get; }

    /// <summary>As it stands in the options.</summary>
    public string Gateway { get; }

    /// <inheritdoc cref="GatewayAddress.Endpoints"/>
    public IEnumerable<IPEndPoint> Endpoints => address.Endpoints;

    /// <summary>
    /// The grains of the cluster. Null if the gateway was never reached, or belongs to another system. In a client, it is also null from
    /// the end of a connection until the next one has been identified, because the address may lead to another system by then.
    /// </summary>
    public GrainReferences? Grains => isClient && Volatile.Read(ref identifiedAfter) != Volatile.Read(ref closings) ? null : references;

    /// <summary>The system to which it belongs, if it has reported it.</summary>
    public SystemDescription? System => probe.Told;

    /// <summary>Diverts the bulk data among the calls to <see cref="Grains"/>. Null for a further connection to a gateway.</summary>
    public BulkCalls? Bulk { get; }

    /// <summary>Whether the gateway accepts a <see cref="PacedConnection"/>.</summary>
    public bool AcceptsPacing => System is not null;

    /// <inheritdoc cref="GatewayGreeting.Silo"/>
    public SiloAddress? Silo => greeting?.Silo;

    /// <summary>Completes when the gateway is up for the first time.</summary>
    public Task FirstAnswer => firstAnswer.Task;

    /// <summary>Whether the last ping was answered before the connection fell silent.</summary>
    public bool IsUp => isUp;

    /// <summary>Why the gateway cannot be used, if waiting does not help. Otherwise null.</summary>
    public string? Refusal => isUp ? null : refusal;

    /// <inheritdoc cref="IDatacenterLink.IsSteady"/>
    public bool IsSteady => silence.IsSteady;

    /// <summary>The time since the last answer to a ping. Null before the first.</summary>
    public TimeSpan? SinceAnswer => RoundTripTime is null ? null : time.GetElapsedTime(Volatile.Read(ref answeredAt));

    /// <summary>Cancelled when the current connection is closed. Calls that use it get no answer then.</summary>
    public CancellationToken Lost => Volatile.Read(ref lost).Token;

    /// <summary>
    /// The round-trip time, smoothed like that of TCP: seven parts old, one part new (RFC 6298). Null before the first answer.
    /// </summary>
    public TimeSpan? RoundTripTime => Volatile.Read(ref roundTripTicks) is > 0 and var ticks ? new TimeSpan(ticks) : null;

    /// <inheritdoc cref="IDatacenterLink.Distance"/>
    public TimeSpan? Distance => leastRoundTrip.Value;

    public async ValueTask DisposeAsync()
    {
        metrics.Remove(this);
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        await EndAsync(host).ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task EndAsync(IHost ending)
    {
        try
        {
            using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            await ending.StopAsync(soon.Token).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            // The next client must start all the same.
            LogStopFailed(logger, Gateway, Datacenter, exception);
        }

        if (ending is IAsyncDisposable disposable)
        {
            await disposable.DisposeAsync().ConfigureAwait(false);
        }
    }

    private bool MayDial() => !dialsOnce || Interlocked.Exchange(ref hasDialed, 1) == 0;

    private ConnectionDelegate Frame(ConnectionDelegate next, GatewaySurroundings surroundings)
    {
        // Bulk calls consist of values, which would not become any shorter.
        if (surroundings.BulkOf is { } light)
        {
            return connection => light.AcceptsPacing ? PacedConnection.OpenAsync(connection, next, time) : next(connection);
        }

        return Datacenter.Value == surroundings.LocalDatacenter
            ? next
            : connection => CompactConnection.OpenAsync(connection, next, surroundings.Bodies);
    }

    private ConnectionDelegate Track(ConnectionDelegate next) => async connection =>
    {
        var open = new OpenConnection(time.GetTimestamp());
        connections[connection] = open;
        connection.Transport = new WatchedInput(connection.Transport, silence.NoteBytes);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connections.TryRemove(connection, out _);
            if (!open.IsReplaced && GatewayGreeting.WasReceivedOn(connection))
            {
                startWatch.NoteHangUp();
            }

            // If only one silo behind this name is down, the next address works. The next ping shows whether it does.
            address.MoveOn((connection.RemoteEndPoint as IPEndPoint)?.Address);
            if (connections.IsEmpty)
            {
                Closed();
            }
        }
    };

    private void Closed()
    {
        bool answered;
        lock (stateGate)
        {
            closings++;
            (answered, hasAnswered) = (hasAnswered, false);
            isUp = false;
        }

        // Orleans lets calls on a closed connection wait until their time limits. So cancel them here. The callers must not continue on
        // this thread, which closes the connection.
        _ = Interlocked.Exchange(ref lost, new()).CancelAsync();

        // If the connection has never answered, its end is no loss: the gateway is starting, or another program listens on its port.
        if (answered && !stopping.IsCancellationRequested)
        {
            ThreadPool.QueueUserWorkItem(static told => told(), disconnected, preferLocal: false);
        }
    }

    private async Task RunAsync()
    {
        await Task.Yield();
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                var reached = await StartAsync().ConfigureAwait(false);
                if (reached is null)
                {
                    Report(LinkTrouble.NoActiveSilo);
                }
                else
                {
                    await PingAsync(reached).ConfigureAwait(false);
                }

                // Orleans would ask for the grains again only after a minute, and ignore the answer of a cluster that has begun anew.
                references = null;
                await EndAsync(Interlocked.Exchange(ref host, buildHost())).ConfigureAwait(false);
                await Task.Delay(reached is null ? options.RenewAfter : TimeSpan.Zero, time, stopping.Token).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (stopping.IsCancellationRequested)
        {
            LogStopFailed(logger, Gateway, Datacenter, exception);
        }
        catch (Exception exception)
        {
            // The retry filter never gives up, so an exception here does not mean that the datacenter is down. The client cannot be built.
            LogBroken(logger, Gateway, Datacenter, exception);
        }
    }

    // Null if the gateway knows none of MultiDc's grains. That is so while the only silo of its cluster stops.
    private async Task<GrainReferences?> StartAsync()
    {
        var starting = host.StartAsync(stopping.Token);
        await WatchStartAsync(starting).ConfigureAwait(false);
        await starting.ConfigureAwait(false);
        greeting = host.Services.GetRequiredService<GatewayGreeting>();
        var reached = new GrainReferences(host.Services.GetRequiredService<IClusterClient>(), Bulk);
        return reached.Find<IPingGrain>(Gateway) is null ? null : reached;
    }

    private async Task WatchStartAsync(Task starting)
    {
        startWatch.BeginAttempt();
        while (await Task.WhenAny(starting, Task.Delay(options.PingTimeout, time, stopping.Token)).ConfigureAwait(false) != starting
            && !stopping.IsCancellationRequested)
        {
            var openFor = connections.Values.Select(open => time.GetElapsedTime(open.OpenedAt)).DefaultIfEmpty().Max();
            var verdict = startWatch.Check(openFor);
            if (verdict == StartVerdict.Silent)
            {
                Report(LinkTrouble.Silence(options.RenewAfter));
                Renew();
            }
            else if (verdict == StartVerdict.HungUp)
            {
                Report(LinkTrouble.ClosedAtOnce);
            }
        }
    }

    // While other addresses are left, callers must not give up. But somebody has to correct a mistake, even if another gateway works.
    private void Report(LinkTrouble trouble)
    {
        refusal = trouble.IsMistake ? trouble.Text : null;
        var isHidden = !address.HaveAllFailed || (isClient && trouble.IsOtherSystem);
        if (trouble.IsMistake && isHidden && trouble != lastMistake)
        {
            lastMistake = trouble;
            LogNotUsed(logger, Gateway, Datacenter, trouble.Text);
        }

        if (address.HaveAllFailed)
        {
            report(trouble);
        }
    }

    private LinkTrouble TroubleOf(Exception exception)
    {
        if (exception is OtherSystemException other)
        {
            return other.Trouble;
        }

        // The connection error that Orleans has logged says more than the failed call.
        var logged = clientLoggers.TakeTrouble();
        if (LinkTrouble.IsRepetition(logged ?? exception))
        {
            return lastTrouble ?? LinkTrouble.Closed;
        }

        var trouble = logged is null && exception is TimeoutException
            ? LinkTrouble.Silence(options.PingTimeout)
            : LinkTrouble.Of(logged ?? exception);
        lastTrouble = trouble == LinkTrouble.Closed && RoundTripTime is null ? LinkTrouble.ClosedAtOnce : trouble;
        return lastTrouble.Value;
    }

    private void Renew()
    {
        foreach (var (connection, open) in connections.ToArray())
        {
            open.IsReplaced = true;
            if (!dialsOnce)
            {
                metrics.Renewals.Add(1, LinkMetrics.TagsOf(this));
            }

            connection.Abort(new ConnectionAbortedException($"{Gateway} does not answer"));
        }
    }

    private async Task<bool> RetryAsync(Exception exception, CancellationToken cancellationToken)
    {
        if (stopping.IsCancellationRequested)
        {
            return false;
        }

        startWatch.EndAttempt();
        address.MoveOn();
        var trouble = TroubleOf(exception);
        Report(trouble);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopping.Token);
        try
        {
            await PauseAsync(trouble, either.Token).ConfigureAwait(false);
            startWatch.BeginAttempt();
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private Task PauseAsync(LinkTrouble trouble, CancellationToken cancellationToken)
    {
        if (!trouble.IsMistake)
        {
            return Task.Delay(GatewayHost.RetryDelay, time, cancellationToken);
        }

        return address.WaitForUntriedAsync(trouble.IsOtherSystem ? OtherSystemPause : MistakePause, cancellationToken);
    }

    private sealed record OpenConnection(long OpenedAt)
    {
        public bool IsReplaced { get; set; }
    }

    private sealed class OtherSystemException(LinkTrouble trouble) : Exception(trouble.Text)
    {
        public LinkTrouble Trouble => trouble;
    }

    [LoggerMessage(
        3001, LogLevel.Debug, "Gateway {Gateway} of datacenter {Datacenter} did not report which datacenters it can reach: {Reason}")]
    private static partial void LogNotTold(ILogger logger, string gateway, DatacenterId datacenter, string reason);

    [LoggerMessage(3012, LogLevel.Warning, "An address of gateway {Gateway} of datacenter {Datacenter} is not used: {Reason}")]
    private static partial void LogNotUsed(ILogger logger, string gateway, DatacenterId datacenter, string reason);

    [LoggerMessage(3002, LogLevel.Error, "Gateway {Gateway} of datacenter {Datacenter} cannot be used")]
    private static partial void LogBroken(ILogger logger, string gateway, DatacenterId datacenter, Exception exception);

    [LoggerMessage(3003, LogLevel.Debug, "The client of gateway {Gateway} of datacenter {Datacenter} was closed before it was up or did not stop in time")]
    private static partial void LogStopFailed(ILogger logger, string gateway, DatacenterId datacenter, Exception exception);
}

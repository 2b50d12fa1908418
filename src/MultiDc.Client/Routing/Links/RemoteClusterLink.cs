using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>A connection to a datacenter with an Orleans cluster of its own, through any gateway that answers.</summary>
internal sealed partial class RemoteClusterLink : IDatacenterLink, IAsyncDisposable
{
    // Never null: a gateway can report its loss while the constructor still runs.
    private readonly GatewayClient[] gateways = [];
    private readonly GatewayChoice choice;
    private readonly Func<int, bool> isUp;
    private readonly Func<int, bool> isUpAndSteady;
    private readonly Func<int, bool> wasReached;
    private readonly LinkReport report;
    private readonly ILogger logger;
    private readonly DatacenterOptions options;
    private readonly GatewaySurroundings surroundings;
    private readonly Lock opening = new();
    private readonly List<GatewayClient> lanes = [];
    private bool isDisposed;

    public RemoteClusterLink(DatacenterOptions datacenter, GatewaySurroundings surroundings)
    {
        if (datacenter.Gateways.Count == 0)
        {
            throw new ArgumentException($"datacenter '{datacenter.Name}' has no gateways", nameof(datacenter));
        }

        (options, this.surroundings) = (datacenter, surroundings);
        Datacenter = new(datacenter.Name);
        Gateways = [.. datacenter.Gateways];
        logger = surroundings.Loggers.CreateLogger<RemoteClusterLink>();
        report = new(Datacenter, Gateways, logger, surroundings.Cpu);
        choice = GatewayChoice.InRandomOrder(datacenter.Gateways.Count, surroundings.Time, Random.Shared);
        isUp = i => gateways[i].IsUp;
        isUpAndSteady = i => gateways[i] is { IsUp: true, IsSteady: true };
        wasReached = i => gateways[i].Grains is not null;
        gateways = [.. datacenter.Gateways.Select((gateway, i) => new GatewayClient(
            datacenter, gateway, surroundings, trouble => report.Note(i, trouble), Disconnected, () => OpenLane(i, isForBulkCalls: true)))];
    }

    public event Action? Severed;

    public DatacenterId Datacenter { get; }

    /// <summary>The datacenter, as it is configured.</summary>
    public DatacenterOptions Options => options;

    public bool IsUp => Choose().IsUp;

    public bool IsSteady => Array.TrueForAll(gateways, static gateway => gateway.IsSteady);

    public TimeSpan? RoundTripTime => Choose().RoundTripTime;

    public TimeSpan? Distance => Choose().Distance;

    public CancellationToken Lost => Choose().Lost;

    public SystemDescription? System => Choose().System;

    /// <inheritdoc cref="Bulk.BulkCalls.IsSending"/>
    public bool IsSendingBulk => Choose().Bulk is { IsSending: true };

    /// <summary>The number of gateways that answer.</summary>
    public int GatewaysUp => gateways.Count(static gateway => gateway.IsUp);

    public IReadOnlyList<string> Gateways { get; }

    /// <summary>The client of each gateway.</summary>
    public IReadOnlyList<GatewayClient> Clients => gateways;

    /// <summary>See <see cref="LinkOptions.Lanes"/>.</summary>
    public int LanesPerGateway => surroundings.Options.Lanes;

    public string? Trouble => report.Trouble;

    public string? Refusal => report.Refusal;

    /// <summary>See <see cref="LinkReport.IsCertainlyDown"/>.</summary>
    public bool IsCertainlyDown => report.IsCertainlyDown;

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = Choose().Grains?.Find<TGrain>(key);
        return grain is not null;
    }

    /// <summary>
    /// Opens a further connection to one of <see cref="Clients"/>, which ends with this link. It has a client of its own, because Orleans
    /// lets nobody choose among the connections of one client.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The link has ended.</exception>
    public GatewayClient OpenLane(int gateway, bool isForBulkCalls = false)
    {
        lock (opening)
        {
            ObjectDisposedException.ThrowIf(isDisposed, this);
            var lane = new GatewayClient(
                options, Gateways[gateway], surroundings with { IsLane = true, BulkOf = isForBulkCalls ? gateways[gateway] : null },
                trouble => LogLane(logger, Gateways[gateway], trouble?.Text ?? "it answers"), static () => { });
            lanes.Add(lane);
            return lane;
        }
    }

    /// <summary>
    /// Opens a single connection to an address that is not among <see cref="Gateways"/>. It is never replaced, and has no effect on the
    /// state of this link. The caller must verify who answers before it sends anything confidential.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The link has ended.</exception>
    public GatewayClient OpenUnlisted(string gateway)
    {
        lock (opening)
        {
            ObjectDisposedException.ThrowIf(isDisposed, this);
            var lane = new GatewayClient(
                options, gateway, surroundings with { IsLane = true, DialsOnce = true },
                trouble => LogLane(logger, gateway, trouble?.Text ?? "it answers"), static () => { });
            lanes.Add(lane);
            return lane;
        }
    }

    /// <summary>Ends a connection of <see cref="OpenUnlisted"/>, unless it is ending with this link.</summary>
    public Task CloseAsync(GatewayClient lane)
    {
        lock (opening)
        {
            if (isDisposed || !lanes.Remove(lane))
            {
                return Task.CompletedTask;
            }
        }

        return lane.DisposeAsync().AsTask();
    }

    public IEnumerable<DirectWay> FindDirectWays() => gateways.SelectMany(gateway => gateway.System is { } system
        ? gateway.Endpoints.Select(endpoint => new DirectWay(endpoint, system.ClusterId, options, surroundings.Security))
        : []);

    public async ValueTask DisposeAsync()
    {
        lock (opening)
        {
            isDisposed = true;
        }

        await Task.WhenAll(gateways.Concat(lanes).Select(static gateway => gateway.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    private void Disconnected()
    {
        if (!gateways.Any(static gateway => gateway.IsUp))
        {
            Severed?.Invoke();
        }
    }

    public void NoteUnanswered()
    {
        if (choice.NoteUnanswered(isUp))
        {
            LogMovedOn(logger, Datacenter, Choose().Gateway);
        }
    }

    private GatewayClient Choose() => gateways[choice.Choose(isUp, wasReached, isUpAndSteady)];

    [LoggerMessage(
        3005, LogLevel.Warning, "A gateway of datacenter {Datacenter} answers pings but no calls. Calls now go through {Gateway}")]
    private static partial void LogMovedOn(ILogger logger, DatacenterId datacenter, string gateway);

    [LoggerMessage(3035, LogLevel.Debug, "A further connection to gateway {Gateway}: {State}")]
    private static partial void LogLane(ILogger logger, string gateway, string state);
}

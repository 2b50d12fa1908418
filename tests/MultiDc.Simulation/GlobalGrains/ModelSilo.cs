using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>One process, from its start to its end.</summary>
internal sealed class ModelSilo
{
    // A holder gives up its lease a tenth early, which covers this.
    public const int MaxDriftPpm = 50_000;

    private readonly GrainWorld world;
    private readonly IServiceProvider services;

    public ModelSilo(GrainWorld world, ModelCluster cluster, ushort version)
    {
        this.world = world;
        Cluster = cluster;
        Version = version;
        HasCopies = cluster.HasCopies;
        Address = SiloAddress.New(IPAddress.Loopback, 11_111, world.Silos.Count + 1);
        Clock = new(world, world.Random.Next(-MaxDriftPpm, MaxDriftPpm));
        Store = new(world, Clock);
        services = SiloServices.Build(world, this);
        Filter = new(services, Get<IOptions<SiloMessagingOptions>>().Value);
    }

    public ModelCluster Cluster { get; }

    /// <summary>Its version of the interface, which also serves callers with an older one.</summary>
    public ushort Version { get; }

    /// <summary>True if <see cref="RolloutRun.Type"/> is not global in this silo.</summary>
    public bool HasCopies { get; }

    public SiloAddress Address { get; }

    /// <summary>What the membership table says.</summary>
    public SiloStatus Status { get; set; }

    /// <summary>True once a fault has begun to end it.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Grain methods that begin before then take half a minute.</summary>
    public TimeSpan GrainsHangUntil { get; set; }

    public SiloClock Clock { get; }

    public StoreConnection Store { get; }

    public OutgoingFilter Filter { get; }

    public List<ModelActivation> Catalog { get; } = [];

    public T Get<T>()
        where T : notnull => services.GetRequiredService<T>();

    public ModelActivation? Find(GrainId grain) => Catalog.Find(one => one.GrainId == grain);

    public override string ToString() => $"{Cluster.Name}/silo{Address.Generation}";

    public Task StartAsync() => Get<SiloUpkeep>().StartAsync();

    public async Task StopAsync()
    {
        await Clock.SleepAsync(1, 2);
        await Get<SiloUpkeep>().HandOverAsync(CancellationToken.None);
        Cluster.SetStatus(this, SiloStatus.ShuttingDown);
        Catalog.ForEach(static one => one.Deactivate(new(DeactivationReasonCode.ShuttingDown, "The silo stops.")));
        await Task.WhenAll(Catalog.ConvertAll(static one => one.Deactivated));
        await Get<SiloUpkeep>().StopAsync(CancellationToken.None);
    }

    /// <summary>Calls a grain as the application does: the product's filter runs first, then the request's own, and then Orleans.</summary>
    public Task CallAsync(ModelRequest request, GrainId? source = null)
    {
        world.Note("Call", request, this);
        var call = FilterAsync(request, source);
        world.Watch(world.Ledger.JudgeAsync(request, call));
        return call;
    }

    public async Task<Response> CallWithoutRelayAsync(ModelRequest request)
    {
        var sent = Cluster.SendAsync(this, request, Version, request.Timeout ?? world.Plan.CallTimeout);
        var response = request.IsOneWay ? Response.Completed : await sent;
        return response.Exception is { } failure ? throw failure : response;
    }

    private async Task FilterAsync(ModelRequest request, GrainId? source)
    {
        var call = new FilterContext(request, Version, AfterFilterAsync) { SourceId = source };
        await Filter.Invoke(call);
        if (request.Method == GrainMethod.CachedRead)
        {
            request.Result = call.Response!.Result;
        }

        Task AfterFilterAsync(FilterContext context)
        {
            request.WasSentDirectly = true;
            request.WasSentWhileOff = Get<LocalSilo>().View.Settings.IsOff(request.Target.Type);
            return request is IOutgoingGrainCallFilter own ? own.Invoke(new FilterContext(request, Version, Send)) : Send(context);
        }

        async Task Send(FilterContext context) => context.Response = await CallWithoutRelayAsync(request);
    }
}

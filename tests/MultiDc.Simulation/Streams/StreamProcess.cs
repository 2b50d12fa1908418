using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using MultiDc.Simulation.GlobalGrains;
using Orleans.Configuration;

namespace MultiDc.Simulation.Streams;

/// <summary>A silo or an Orleans client, wired as <c>AddMultiDcStreams</c> does it. Each silo is a cluster of its own.</summary>
internal sealed class StreamProcess : IStreamTransport, IServiceProvider, ILogger
{
    private const int MaxDriftPpm = 200;
    private const int StreamFailedLogId = 6700;
    private const int TaskFailedLogId = 6701;

    private static readonly StreamMetrics StreamMetrics = new(new SiloServices.Meters());
    private static readonly ProviderMetrics ProviderMetrics = new(new SiloServices.Meters());

    private readonly StreamWorld world;
    private readonly object[] services;

    public StreamProcess(StreamWorld world, bool isSilo)
    {
        this.world = world;
        Name = $"{(isSilo ? "silo" : "client")}{world.NextNumber()}";
        Clock = new(world, world.Random.Next(-MaxDriftPpm, MaxDriftPpm));
        Network = new(world);
        Store = new(world, Clock);
        Store.Committed += batch => CommitChecks.Check(world, this, batch);
        services = [Clock, Store, new ProviderQueues(this, Options.Create(new SiloMessagingOptions()), ProviderMetrics)];
        Provider = new(StreamWorld.Provider, world.Plan.ToOptions(Clock, world.NewId), StreamMetrics, this);
        Keyspace = new(this, Provider.Options, ProviderMetrics, Clock);
        Caller = new(this, world.Plan.CallTimeout, Clock);
        Publisher = new(Caller, Provider);
        Waker = new(Keyspace, Caller, Provider, () => world.Orleans.SituationOf(this));
        Client = isSilo ? null : new(world, this, GrainId.Create(GrainTypePrefix.ClientPrefix, Name), grain: null);
    }

    public string Name { get; }

    public SiloClock Clock { get; }

    public FaultyLink Network { get; }

    public StoreConnection Store { get; }

    public ProviderContext Provider { get; }

    public StreamKeyspace Keyspace { get; }

    public StreamCaller Caller { get; }

    public Publisher Publisher { get; }

    public StreamWaker Waker { get; }

    /// <summary>Null in a silo.</summary>
    public ModelConsumer? Client { get; }

    /// <summary>Zero while it has none.</summary>
    public int Lease { get; set; }

    public bool IsDrained { get; set; }

    public bool IsRunning => !Clock.IsKilled && world.Now >= Clock.PausedUntil;

    public int UnfinishedTasks { get; private set; }

    public void Start()
    {
        world.Processes.Add(this);
        if (Client is not null)
        {
            world.Watch(Client.RenewAsync());
            return;
        }

        world.Orleans.KeepLease(this, world.Now);
        world.Watch(Waker.RunAsync(CancellationToken.None));
    }

    public void Kill()
    {
        Clock.IsKilled = true;
        world.Processes.Remove(this);
        foreach (var subscription in world.Subscriptions.Where(one => one.Consumer == Client?.Id))
        {
            subscription.IsWanted = false;
        }
    }

    public async Task<StreamReply> SendAsync(StreamName stream, StreamRequest request)
    {
        world.Log.Tell($"{this} asks {stream}: {request}");
        var reply = await world.Orleans.CallAsync<ModelStream, StreamReply>(
            this, world.StreamOf(stream).Grain, target => target.HandleAsync(request),
            new(Refused: new(ReplyStatus.Unavailable, "no owner") { IsPermanent = true }, Unknown: new(ReplyStatus.Unknown, "no answer")));
        world.Log.Tell($"{this} hears from {stream}: {request.GetType().Name} {reply}");
        return reply;
    }

    public void Detach(Func<Task> work)
    {
        UnfinishedTasks++;
        Clock.Post(TimeSpan.Zero, () => world.Watch(RunAsync()));

        async Task RunAsync()
        {
            await work();
            UnfinishedTasks--;
        }
    }

    public object? GetService(Type serviceType) => Array.Find(services, serviceType.IsInstanceOfType);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => world.Log.IsHeard || logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        world.Log.Tell($"LOG {this} {formatter(state, exception)}");

        // The loops catch all exceptions, and warn about those that no outage explains.
        if (logLevel >= LogLevel.Warning && eventId.Id is StreamFailedLogId or TaskFailedLogId)
        {
            world.Report("NoCrash", formatter(state, exception));
        }
    }

    public override string ToString() => Name;
}

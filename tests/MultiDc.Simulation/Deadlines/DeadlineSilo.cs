using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Simulation.GlobalGrains;
using Orleans.Storage;

namespace MultiDc.Simulation.Deadlines;

/// <summary>A silo with the product's timers and waker, and a model of its lease.</summary>
internal sealed class DeadlineSilo : IDeadlineSilo, ILogger
{
    private static readonly DeadlineMetrics Metrics = new(new SiloServices.Meters());
    private static readonly TimeSpan RenewalPause = TimeSpan.FromMilliseconds(500);

    private readonly DeadlineWorld world;
    private readonly string name;
    private TimeSpan expiresAt;

    public DeadlineSilo(DeadlineWorld world, string cluster)
    {
        this.world = world;
        name = $"{cluster}{world.NextNumber()}";
        Record = new("none", cluster, name, "", "");
        Clock = new(world, driftPpm: 0);
        Network = new(world);
        Store = new(world, Clock);
        Keyspace = new ShardedConnection(world, this, Store).Keyspace("default").WithReadLevel(ReadLevel.Linearizable);
        Timers = new(this, new(Keyspace, new(GrainWorld.Keys)), new(Clock), Metrics, this, world.Capacity);
        world.Silos.Add(this);
        Renew();
        world.Watch(new DeadlineWaker(Timers, new(Keyspace), Metrics, this).RunAsync(CancellationToken.None));
    }

    public string Cluster => Record.Cluster;

    /// <summary>Each lease has a new record.</summary>
    public SiloRecord Record { get; private set; }

    public SiloClock Clock { get; }

    public FaultyLink Network { get; }

    public StoreConnection Store { get; }

    public MultiDcKeyspace Keyspace { get; }

    public DeadlineTimers Timers { get; }

    public ApplicationView View { get; private set; } = ApplicationView.Empty;

    public int EndedHolds => 0;

    public bool HasLeaseInStore => world.Leased.Contains(this);

    public string? Lease => world.Now < expiresAt && HasLeaseInStore ? Record.Id : null;

    public void Kill()
    {
        Clock.IsKilled = true;
        world.Silos.Remove(this);
    }

    public Task<bool> CallAsync(StoredDeadline deadline) =>
        world.CallAsync(this, deadline.GrainId, owner => owner.Deadlines.RunAsync(deadline.Name, deadline.Id));

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        world.Log.Tell($"LOG {this} {formatter(state, exception)} {exception?.Message}");
        if (exception is not (null or MultiDcException or TimeoutException or InconsistentStateException or HandlerException))
        {
            world.Report("NoCrash", $"{exception}");
        }
    }

    public override string ToString() => name;

    private void Renew()
    {
        if (world.Now >= expiresAt && world.Leased.Remove(this))
        {
            world.Note("LeaseLost", this);
            world.Publish();
        }

        if (!Clock.IsKilled && world.Now >= Clock.PausedUntil && world.Now >= Store.CutUntil)
        {
            expiresAt = world.Now + DeadlineWorld.LeaseTime;
            if (!HasLeaseInStore)
            {
                Record = Record with { Id = $"{world.NextNumber():D6}" };
                world.Leased.Add(this);
                world.Publish();
            }

            View = world.View;
        }

        if (!Clock.IsKilled || HasLeaseInStore)
        {
            world.Events.After(RenewalPause, Renew);
        }
    }
}

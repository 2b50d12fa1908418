using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.Tests.SharedState;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>
/// The clusters eu, with the silos eu and eu2, and us and asia, over MultiDc in memory. "client" is a client of eu. A key such as "us/7"
/// names its home. Leases end only when a test says so. Only asia has streams, and no outgoing filter.
/// </summary>
public sealed class World : IAsyncLifetime
{
    private static readonly TimeSpan LeaseTime = TimeSpan.FromHours(10);

    private readonly ConcurrentDictionary<string, (AppHost Host, JumpingTime Time)> silos = new();
    private readonly ConcurrentDictionary<(string Silo, string Key), WriteFault> faults = new();
    private int cutAttempts;
    private IHost? client;

    public InMemoryMultiDc Store { get; } = new();

    public MultiDcKeyspace Keyspace => Store.Client.Keyspace("default");

    public Notes Notes { get; } = new();

    /// <summary>The cluster that no link reaches.</summary>
    public string? Unreachable { get; set; }

    /// <summary>How often a link has found that cluster unreachable.</summary>
    public int CutAttempts => Volatile.Read(ref cutAttempts);

    /// <summary>The keys that silos have read or written.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>The keys that silos have read, with the level of each read.</summary>
    public ConcurrentQueue<(string Key, ReadLevel Level)> Reads { get; } = new();

    /// <summary>The request of the last call that waits at its gate, as its grain got it.</summary>
    public IInvokable? LastWait { get; private set; }

    /// <summary>The request of the last question to an observer.</summary>
    public IInvokable? LastQuestion { get; private set; }

    internal ApplicationOrders Orders => new(Keyspace, "app");

    internal SteppedNetwork Network { get; } = new();

    internal AppHost this[string silo] => silos[silo].Host;

    /// <summary>This assembly also has classes that global grains refuse.</summary>
    public static void KeepClasses(ISiloBuilder silo, params Type[] kept) => silo.Services.PostConfigure<GrainTypeOptions>(
        options => options.Classes.RemoveWhere(type => type.Assembly == typeof(World).Assembly && !kept.Contains(type)));

    public IServiceProvider ServicesOf(string caller) => caller == "client" ? client!.Services : this[caller].Services;

    /// <summary>Gives a fault to the silo's next write whose first key begins so.</summary>
    public void OnNextWrite(string silo, string key, WriteFault fault) => faults[(silo, key)] = fault;

    /// <summary>The silo's clock passes the end of its lease, and no timer has run yet, as after SIGCONT.</summary>
    public void Pause(string silo) => silos[silo].Time.Jump(LeaseTime);

    public Task UntilAsync(Func<bool> isSo) => UntilAsync(() => Task.FromResult(isSo()));

    public Task UntilAsync(Func<Task<bool>> isSo) =>
        Given.UntilAsync(isSo, () => string.Join('\n', silos.Select(static silo => $"{silo.Key}: {silo.Value.Host.Log.Warnings()}")));

    /// <summary>Waits until all silos have a lease, and know the others'.</summary>
    public Task SettleAsync() => UntilAsync(() =>
    {
        LocalSilo[] all = [.. silos.Values.Select(static silo => silo.Host.Services.GetService<LocalSilo>()).OfType<LocalSilo>()];
        return all.All(one => one.View.Silos.Keys.ToHashSet<string?>().SetEquals(all.Select(static other => other.Lease?.Record.Id)));
    });

    public async Task InitializeAsync()
    {
        await Task.WhenAll(StartAsync("eu"), StartAsync("us"), StartAsync("asia"));
        await StartAsync("eu2");
        client = await ConnectAsync(builder => builder.UseMultiDcGlobalGrains().AddOutgoingGrainCallFilter(call => Note(call, "leaves")));
    }

    public async Task DisposeAsync()
    {
        await (client?.StopAsync() ?? Task.CompletedTask);
        client?.Dispose();
        await Task.WhenAll(silos.Values.Select(static silo => silo.Host.DisposeAsync().AsTask()));
        Store.Dispose();
    }

    public async Task<IHost> ConnectAsync(Action<IClientBuilder> configure, string cluster = "eu")
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans => configure(orleans.UseTransactions().AddActivityPropagation()
            .UseStaticClustering(new IPEndPoint(IPAddress.Loopback, this[cluster].GatewayPort))
            .Configure<ClusterOptions>(options => options.ClusterId = cluster)));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public async Task StopAsync(string name)
    {
        Assert.True(silos.TryRemove(name, out var silo));
        await using var host = silo.Host;
        await host.StopAsync();
    }

    public async Task StartAsync(string name, bool hasLine = true, Action<ISiloBuilder>? configure = null)
    {
        var time = new JumpingTime();
        var host = await AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
            var store = Store.CreateClient(FaultsOf(name));
            silo.Services.AddSingleton<IMultiDcClient>(new LevelRecorder(Network.Delay(store), Reads)).AddSingleton(Notes)
                .AddSingleton(_ => new MultiDcLocks(store, time, Random.Shared.NextDouble));
            KeepClasses(
                silo, typeof(TallyGrain), typeof(BoxGrain<>), typeof(NearGrain), typeof(PurseGrain), typeof(LogDiaryGrain),
                typeof(PriceGrain));
            silo.Configure<ClusterOptions>(options => options.ClusterId = name.TrimEnd('2')).Configure<SiloOptions>(o => o.SiloName = name)
                .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService().UseTransactions()
                .AddLogStorageBasedLogConsistencyProvider().AddIncomingGrainCallFilter(new Arrivals(this))
                .Configure<GrainCollectionOptions>(static options => options.DeactivationTimeout = LeaseTime)
                .Configure<TransactionalStateOptions>(static options => options.LockTimeout = TimeSpan.FromMinutes(1));
            _ = name != "asia" ? silo.AddActivityPropagation()
                : silo.AddMultiDcGrainStorage("PubSubStore").AddMemoryStreams("events", static one => one.ConfigurePartitioning(1));
            _ = !hasLine ? silo : silo.UseMultiDcGlobalGrains(options =>
            {
                (options.AllApplicationGrains, options.LeaseTime, options.Reaches) = (true, LeaseTime, Reaches);
                options.TidyPeriod = LeaseTime;
                options.FollowCallers = true;
                options.SkippableFilters.Add(typeof(Arrivals));
                options.Home = grain => HomeOf($"{grain.Key}".Split('/')[0], name);
            });
            _ = name == "asia" ? silo : silo.AddOutgoingGrainCallFilter(call => Note(call, "leaves"));
            silo.Services.AddSingleton(provider => Network.Delay(provider.GetRequiredService<RelayLinks>()));
            configure?.Invoke(silo);
        }));
        silos[name] = (host, time);
    }

    private static string? HomeOf(string keyStart, string silo) => keyStart switch
    {
        "free" => null,
        "abroad" => silo == "us" ? "asia" : "us",
        _ => keyStart,
    };

    private bool Reaches(string cluster)
    {
        if (cluster != Unreachable)
        {
            return true;
        }

        Interlocked.Increment(ref cutAttempts);
        return false;
    }

    private Task Note(IGrainCallContext call, string what)
    {
        if (call.MethodName.StartsWith(nameof(ITallyGrain.EchoAsync)))
        {
            Notes.Add($"{call.Request.GetArgument(0)}", what);
        }

        if (what == "arrives" && call.MethodName == "PrepareAndCommit")
        {
            Notes.Add($"{call.TargetId.Key}".Split('/')[^1], "commits");
        }

        if (call.MethodName == nameof(ITallyGrain.WaitAsync))
        {
            LastWait = call.Request;
        }

        if (call.MethodName == nameof(ITallyObserver.AskAsync))
        {
            LastQuestion = call.Request;
        }

        return call.Invoke();
    }

    private ClientFaults FaultsOf(string silo) => new()
    {
        OnRead = (_, key) =>
        {
            Requests.Enqueue(Encoding.UTF8.GetString(key.Span));
            return null;
        },
        OnWrite = (_, write) =>
        {
            var key = Encoding.UTF8.GetString(write.Key.Span);
            Requests.Enqueue(key);
            var armed = faults.Keys.FirstOrDefault(one => one.Silo == silo && key.StartsWith(one.Key));
            return faults.TryRemove(armed, out var fault) ? fault : null;
        },
    };

    private sealed class Arrivals(World world) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => world.Note(context, "arrives");
    }

    private sealed class LevelRecorder(IMultiDcClient inner, ConcurrentQueue<(string Key, ReadLevel Level)> reads)
        : DelegatingMultiDcClient(inner)
    {
        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            reads.Enqueue((Encoding.UTF8.GetString(key.Span), level));
            return Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new LevelRecorder(inner, reads);
    }

    private sealed class JumpingTime : TimeProvider
    {
        private long offset;

        public void Jump(TimeSpan length) => Interlocked.Add(ref offset, (long)(length.TotalSeconds * TimestampFrequency));

        public override long GetTimestamp() => base.GetTimestamp() + Volatile.Read(ref offset);
    }
}

[CollectionDefinition(nameof(World))]
public sealed class SharingWorld : ICollectionFixture<World>;

using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Operations;
using MultiDc.OrleansStreams.Tests.Clusters;
using Orleans.Configuration;

namespace MultiDc.OrleansStreams.Tests.Deployments;

/// <summary>Marks the grain classes that only worker silos have.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class OnWorkersAttribute : Attribute;

/// <summary>
/// A world with a short response timeout, whose tests start and stop worker silos. Both providers delete delivered events at once. For
/// absent subscribers, "patient" waits forever, and "hasty" for three seconds. Keys expire only when a test advances the store's clock.
/// </summary>
public sealed class DeploymentWorld : World
{
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    public DeploymentWorld()
        : this(new FakeTimeProvider(DateTimeOffset.UtcNow))
    {
    }

    private DeploymentWorld(FakeTimeProvider storeClock)
        : base(storeClock) => StoreClock = storeClock;

    public FakeTimeProvider StoreClock { get; }

    internal StreamInspector Inspector => new(new KeyScanner(Keyspace, default), TestStream.Keys, TimeProvider.System);

    /// <summary>On a busy machine, the short timeout can pass. The tests tolerate duplicates.</summary>
    public async Task RetryAsync(Func<Task> call) => await UntilAsync(async () => await Record.ExceptionAsync(call) switch
    {
        null => true,
        MultiDcStreamException or TimeoutException or OrleansException => false,

        // Orleans reports a timeout in this way if it has not placed the grain yet.
        OperationCanceledException expired when expired.Message.StartsWith("Message expired", StringComparison.Ordinal) => false,
        var other => throw new InvalidOperationException("The call has failed.", other),
    });

    public async Task StartWorkerAsync(string name)
    {
        await StartSiloAsync(name, ConfigureWorker);
        await SettleAsync();
        await UntilAsync(async () => (await Orders.ReadAsync(default)).Consumers.Values.Count(static one => one.Type.StartsWith(
            "deployments.worker", StringComparison.Ordinal)) == 3);
    }

    public async Task StopIfRunningAsync(params string[] names)
    {
        foreach (var name in names.Where(IsRunning))
        {
            await StopAsync(name);
        }

        await SettleAsync();
    }

    /// <summary>The keys that make streams work in the background: marks, outbox entries, events and claims.</summary>
    public async Task<string[]> ListWorkAsync(string containing = "")
    {
        string[] prefixes = ["app/streams/due/", "app/streams/outbox/", "app/streams/events/", "app/owners/{multidc.stream/"];
        return await prefixes.ToAsyncEnumerable().SelectMany(prefix => Keyspace.ScanAsync(prefix)).Select(StoredValue.KeyOf)
            .Where(key => key.Contains(containing, StringComparison.Ordinal)).Take(10).ToArrayAsync();
    }

    public override void ConfigureSilo(ISiloBuilder silo)
    {
        ConfigureWorker(silo);
        silo.Services.PostConfigure<GrainTypeOptions>(
            static options => options.Classes.RemoveWhere(static type => type.IsDefined(typeof(OnWorkersAttribute), inherit: false)));
    }

    public override void ConfigureClient(IClientBuilder client) =>
        client.AddMultiDcStreams("patient").AddMultiDcStreams("hasty").Services.AddSingleton<IIncomingGrainCallFilter, UserFilter>();

    private static void Shorten(MultiDcStreamOptions options)
    {
        options.Retention = TimeSpan.Zero;
        options.ParkPoisonEvents = true;
        options.EmptyStreamRetention = TimeSpan.FromMinutes(10);
        options.PoisonTimeout = options.AbsenceTimeout = options.ClaimCheckPeriod = TimeSpan.FromMilliseconds(300);
        options.IdleTimeout = options.ScanPeriod = TimeSpan.FromSeconds(1);

        // What a silo with 1 GiB has.
        options.BufferBytes = 24 * 1024 * 1024;
    }

    private static void ConfigureWorker(ISiloBuilder silo) => silo
        .AddMultiDcStreams("patient", Shorten)
        .AddMultiDcStreams("hasty", static options =>
        {
            Shorten(options);
            options.AbsentSubscriberRetention = TimeSpan.FromSeconds(3);
        })
        .UseMultiDcGlobalGrains(static options =>
        {
            options.AllApplicationGrains = false;
            options.LeaseTime = TimeSpan.FromHours(10);
            options.Home = static grain => $"{grain.Key}".Split('/')[0];
        })
        .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = ResponseTimeout)
        .AddIncomingGrainCallFilter<UserFilter>();
}

[CollectionDefinition(nameof(DeploymentWorld))]
public sealed class SharingDeploymentWorld : ICollectionFixture<DeploymentWorld>;

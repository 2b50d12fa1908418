using MultiDc.Seeding;
using MultiDc.Testing;
using Xunit.Abstractions;

namespace MultiDc.OrleansApplications.Tests.Differential;

/// <summary>
/// Runs the same seeded programs on plain Orleans, and on three clusters with <c>UseMultiDcApplication</c>. The application must observe
/// the same, except for the cluster in which a grain runs.
/// </summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster"), Trait("Group", "scenarios")]
public sealed class DifferentialTests(SharedSystem system, ITestOutputHelper output) : IAsyncLifetime
{
    private const string Application = "differential";
    private const int Programs = 32;

    // Plain Orleans can skip a tick, so its reminders repeat until their handler has removed them. With MultiDc, the first tick must fire.
    private static readonly TimeSpan PlainReminderPeriod = TimeSpan.FromSeconds(10);

    // A lost lease is a fault, which a busy machine must not cause.
    private static readonly string[] Settings =
        ["MultiDc:Orleans:CreateKeyspaces=true", "MultiDc:Orleans:LeaseTime=1m", "MultiDc:Orleans:StartupTimeout=5m"];

    private readonly List<IHost> silos = [];
    private readonly List<IHost> clients = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        // After a failure, a grain may still wait for its cancellation.
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await Task.WhenAll(clients.Select(host => host.StopAsync(patience.Token)));
        await Task.WhenAll(silos.Select(host => host.StopAsync(patience.Token)));
        clients.Concat(silos).ToList().ForEach(static host => host.Dispose());
    }

    [Fact]
    public async Task Programs_observe_the_same_on_three_clusters_as_on_plain_Orleans()
    {
        var plain = await StartPlainAsync();
        var global = await StartGlobalAsync();
        var random = new Random(TestSeed.First.GetHashCode());
        var seeds = Enumerable.Range(0, Programs).Select(_ => random.Next());

        var outcomes = await Task.WhenAll(seeds.Select(seed => CompareAsync(seed, plain, global)));

        output.WriteLine($"{outcomes.Count(static one => one.HasMovedGrain)} of {Programs} programs have moved a grain");
        var differences = outcomes.Select(static one => one.FirstDifference).OfType<string>().ToArray();
        Assert.True(differences.Length == 0, string.Join("\n\n", differences));
        Assert.Contains(outcomes, static one => one.HasMovedGrain);
    }

    private static async Task<Outcome> CompareAsync(int seed, IClusterClient[] plain, IClusterClient[] global)
    {
        var steps = GrainProgram.Generate(seed, global.Length);
        var run = new ProgramRun($"{seed}", global, TimeSpan.FromHours(1));
        var reference = new ProgramRun($"{seed}", plain, PlainReminderPeriod);
        var traces = await Task.WhenAll(reference.RunAsync(steps), run.RunAsync(steps));
        Assert.False(reference.HasTimedOut, $"program {seed} does not finish on plain Orleans:\n{string.Join('\n', traces[0])}");
        var difference = traces[0].Zip(traces[1]).Where(static pair => pair.First != pair.Second)
            .Select(pair => $"program {seed}\nplain:   {pair.First}\nMultiDc: {pair.Second}").FirstOrDefault();
        return new(difference, run.HasMovedGrain);
    }

    private static async Task<IClusterClient> StartAsync(HostApplicationBuilder builder, List<IHost> hosts)
    {
        builder.Services.AddSingleton<IIncomingGrainCallFilter, ProgramFilter>().AddSingleton<IOutgoingGrainCallFilter, ProgramFilter>();
        var host = builder.Build();
        hosts.Add(host);
        await host.StartAsync();
        return host.Services.GetRequiredService<IClusterClient>();
    }

    /// <summary>Returns as many callers as the three clusters have: first the silos, and then the clients.</summary>
    private async Task<IClusterClient[]> StartPlainAsync()
    {
        var gateway = TestPorts.Next();
        var silo = await StartAsync(
            Hosts.Begin(null).UseOrleans(silo => silo
                .UseLocalhostClustering(TestPorts.Next(), gateway)
                .AddMemoryGrainStorageAsDefault().AddMemoryGrainStorage("PubSubStore").UseInMemoryReminderService()
                .Configure<ReminderOptions>(static options =>
                    options.MinimumReminderPeriod = options.RefreshReminderListPeriod = PlainReminderPeriod)
                .AddMemoryStreams(ProgramGrain.StreamProvider)),
            silos);
        var client = await StartAsync(
            Hosts.Begin(null).UseOrleansClient(client => client
                .UseLocalhostClustering(gateway).AddMemoryStreams(ProgramGrain.StreamProvider)),
            clients);
        return [silo, silo, silo, client, client, client];
    }

    private async Task<IClusterClient[]> StartGlobalAsync()
    {
        var builders = () => system.Cluster.Options.Datacenters.Select(name => Hosts.Begin(system.Cluster.SettingsFor(name), Settings));
        var inSilos = await Task.WhenAll(builders().Select(builder =>
            StartAsync(builder.UseOrleans(static silo => silo.UseMultiDcApplication(Application)), silos)));
        var inClients = await Task.WhenAll(builders().Select(builder =>
            StartAsync(builder.UseOrleansClient(static client => client.UseMultiDcApplication(Application)), clients)));
        return [.. inSilos, .. inClients];
    }

    private sealed record Outcome(string? FirstDifference, bool HasMovedGrain);
}

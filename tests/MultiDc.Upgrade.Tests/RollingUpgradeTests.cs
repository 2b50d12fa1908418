using MultiDc.Linearizability;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests;

/// <summary>Silos, stores and programs of earlier releases beside today's, as real processes.</summary>
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private const int Attempts = 3;

    [EarlierReleaseFact]
    public Task Silos_of_the_last_release_are_replaced_one_by_one_under_load_and_one_goes_back() =>
        RetriedAsync(() => ReplaceAllAsync(Environment.GetEnvironmentVariable("MULTIDC_UPGRADE_FROM") ?? Release.Last));

    [EarlierReleaseFact]
    public Task Stores_of_0_1_0_open_and_earlier_clients_go_on_in_a_system_that_is_founded_anew() => RetriedAsync(async () =>
    {
        Release[] releases = [await Release.EarlierAsync(Release.First), await Release.EarlierAsync(Release.Last)];
        using var system = await ThreeDatacenters.StartAsync(releases[0]);
        using (var client = new TalkingProcess(releases[0].Client, "twice", system.ClientConfigurationOf("dc1"), "keeps"))
        {
            await client.HearAsync("written");
            system.Dispose();
            await system.StartAllAsync(Release.Today);
            await client.CloseInputAsync();
        }

        using var first = new TalkingProcess(releases[0].Client, "twice", system.ClientConfigurationOf("dc1"), "forgets");
        using var last = new TalkingProcess(releases[1].Client, "twice", system.ClientConfigurationOf("dc3"), "forgets");
        await Task.WhenAll(first.HearAsync("written"), last.HearAsync("written"));
        await system.FoundAnewAsync(Release.Today);
        await Task.WhenAll(first.CloseInputAsync(), last.CloseInputAsync());
        await TourAsync(system, releases[1], "dc2");
        system.Dispose();
        system.Delete();
    });

    private async Task RetriedAsync(Func<Task> test)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await test();
                return;
            }
            catch (Exception exception) when (attempt < Attempts && IsKnownFaultOfEarlierClient(exception))
            {
                output.WriteLine($"attempt {attempt}: the client of 0.1.0 connected to a silo that had just started, and did not learn of its grains");
            }
        }
    }

    // Its program ends then. Today's client tries again.
    private static bool IsKnownFaultOfEarlierClient(Exception exception) =>
        exception.Message.Contains("Could not find an implementation for interface MultiDc.", StringComparison.Ordinal)
        && exception.Message.Contains("release-0.1.0", StringComparison.Ordinal);

    private async Task ReplaceAllAsync(string from)
    {
        var earlier = await Release.EarlierAsync(from);
        using var system = await ThreeDatacenters.StartAsync(earlier);
        await TourAsync(system, earlier, "dc1");

        using var then = Load(system, earlier, "dc1", firstClient: 1);
        using var now = Load(system, Release.Today, "dc3", firstClient: 1_000_000);
        await Task.WhenAll(then.HearAsync("running"), now.HearAsync("running"));
        await ReplaceAsync("dc1", Release.Today);
        await ReplaceAsync("dc2", Release.Today);
        await ReplaceAsync("dc1", earlier);
        await ReplaceAsync("dc3", Release.Today);
        await RegisterSteps.RequireRefusedCreationAsync(system);
        await TransactionSteps.RequireRefusalAsync(system);
        await ReplaceAsync("dc1", Release.Today);
        await Task.WhenAll(then.CloseInputAsync(), now.CloseInputAsync());

        var operations = new[] { earlier, Release.Today }.SelectMany(release => HistoryOf(system, release)).ToList();
        output.WriteLine($"{operations.Count} operations");
        Assert.True(operations.Count > 1000, $"only {operations.Count} operations");
        Assert.Equal([], operations.Where(static operation => operation.Result != OperationResult.Ok));
        Assert.IsType<Linearizable>(LinearizabilityChecker.Check(operations));

        await TourAsync(system, earlier, "dc2");
        await TourAsync(system, Release.Today, "dc3");
        await TransactionSteps.UseAndGoBackAsync(system);
        await RegisterSteps.CreateAndUseAsync(system);
        system.Dispose();
        system.Delete();

        async Task ReplaceAsync(string datacenter, Release release)
        {
            await system.ReplaceAsync(datacenter, release);
            output.WriteLine($"{datacenter} is {release}");
        }
    }

    private static async Task TourAsync(ThreeDatacenters system, Release release, string datacenter)
    {
        using var tour = new TalkingProcess(release.Client, "tour", system.ClientConfigurationOf(datacenter));
        await tour.ExitAsync();
    }

    private static TalkingProcess Load(ThreeDatacenters system, Release release, string datacenter, int firstClient) =>
        new(release.Client, "load", system.ClientConfigurationOf(datacenter), HistoryFileOf(system, release), $"{firstClient}");

    private static string HistoryFileOf(ThreeDatacenters system, Release release) => system.File(release == Release.Today ? "today.ndjson" : "earlier.ndjson");

    private static List<Operation> HistoryOf(ThreeDatacenters system, Release release)
    {
        using var history = File.OpenRead(HistoryFileOf(system, release));
        return [.. HistoryReader.Read(history)];
    }
}

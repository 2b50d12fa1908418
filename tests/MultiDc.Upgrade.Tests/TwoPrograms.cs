using MultiDc.Linearizability;

namespace MultiDc.Upgrade.Tests;

/// <summary>A program of the previous release in dc1, and today's in dc3. They read and write the same keys, and take orders.</summary>
internal sealed class TwoPrograms(ThreeDatacenters system, Release previous) : IAsyncDisposable
{
    private const int FirstClientOfToday = 1_000_000;

    private static readonly string[] Datacenters = ["dc1", "dc3"];

    private readonly RunningProcess then = Start(system, previous, Datacenters[0], firstClient: 1);
    private readonly RunningProcess now = Start(system, Release.Today, Datacenters[1], FirstClientOfToday);

    /// <summary>Ends programs that run until their input ends. They must succeed.</summary>
    public static Task FinishAsync(params RunningProcess[] programs) => Task.WhenAll(programs.Select(static async program =>
    {
        program.CloseInput();
        (await program.WaitForExitAsync()).EnsureSuccess();
    }));

    /// <summary>Waits until the program of that release has carried out an order. Its <c>Program.cs</c> lists them.</summary>
    public Task OrderAsync(Release release, string order)
    {
        var program = release == previous ? then : now;
        program.WriteLine(order);
        return program.WaitForLineAsync($"done: {order}");
    }

    /// <summary>Replaces a silo after both programs have used the present mix of releases.</summary>
    public async Task ReplaceAsync(string datacenter, Release release)
    {
        await WorkAsync();
        await system.ReplaceAsync(datacenter, release);
    }

    /// <summary>Ends both. Every operation must have succeeded, in a linearizable order.</summary>
    public async Task RequireFlawlessHistoryAsync()
    {
        await WorkAsync();
        await FinishAsync(then, now);
        var operations = Datacenters.SelectMany(HistoryOf).ToList();
        Assert.True(operations.Count > 1000, $"only {operations.Count} operations");
        Assert.DoesNotContain(operations, static one => one.Result != OperationResult.Ok);
        Assert.IsType<Linearizable>(LinearizabilityChecker.Check(operations));
    }

    public async ValueTask DisposeAsync()
    {
        await then.DisposeAsync();
        await now.DisposeAsync();
    }

    private static RunningProcess Start(ThreeDatacenters system, Release release, string datacenter, int firstClient) =>
        release.Program("load", system.ClientConfigurationOf(datacenter), system.File($"{datacenter}.ndjson"), $"{firstClient}").Start();

    private Task WorkAsync() => Task.WhenAll(OrderAsync(previous, "work 100"), OrderAsync(Release.Today, "work 100"));

    private List<Operation> HistoryOf(string datacenter)
    {
        using var history = File.OpenRead(system.File($"{datacenter}.ndjson"));
        return [.. HistoryReader.Read(history)];
    }
}

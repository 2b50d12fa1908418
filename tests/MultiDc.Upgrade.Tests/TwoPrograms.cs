using MultiDc.Linearizability;

namespace MultiDc.Upgrade.Tests;

/// <summary>A program of an earlier release in dc1, and today's in dc3. They read and write the same keys, and take orders.</summary>
internal sealed class TwoPrograms(ThreeDatacenters system, Release earlier) : IAsyncDisposable
{
    private const int FirstClientOfToday = 1_000_000;

    // An earlier release's load gives such a number to an operation that has met the empty manifest of a stopping silo.
    private const int FirstExcusedClient = 1_000_000_000;

    private static readonly string[] Datacenters = ["dc1", "dc3"];

    private readonly RunningProcess then = Start(system, earlier, Datacenters[0], firstClient: 1);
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
        var program = release == earlier ? then : now;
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
    /// <param name="unknownWrites">So many writes of the earlier program may have ended as unknown.</param>
    public async Task RequireFlawlessHistoryAsync(int unknownWrites = 0)
    {
        await WorkAsync();
        await FinishAsync(then, now);
        var operations = Datacenters.SelectMany(HistoryOf).ToList();
        Assert.True(operations.Count > 1000, $"only {operations.Count} operations");
        var excused = operations.Where(static one => one is { Result: OperationResult.Unknown, Client: < FirstClientOfToday });
        var failed = operations.Where(static one => one is { Result: not OperationResult.Ok, Client: < FirstExcusedClient });
        Assert.Equal([], failed.Except(excused.Take(unknownWrites)));
        Assert.IsType<Linearizable>(LinearizabilityChecker.Check(operations));
    }

    public async ValueTask DisposeAsync()
    {
        await then.DisposeAsync();
        await now.DisposeAsync();
    }

    private static RunningProcess Start(ThreeDatacenters system, Release release, string datacenter, int firstClient) =>
        release.Program("load", system.ClientConfigurationOf(datacenter), system.File($"{datacenter}.ndjson"), $"{firstClient}").Start();

    private Task WorkAsync() => Task.WhenAll(OrderAsync(earlier, "work 100"), OrderAsync(Release.Today, "work 100"));

    private List<Operation> HistoryOf(string datacenter)
    {
        using var history = File.OpenRead(system.File($"{datacenter}.ndjson"));
        return [.. HistoryReader.Read(history)];
    }
}

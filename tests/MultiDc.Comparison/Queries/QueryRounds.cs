using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.Comparison.Queries;

/// <summary>One figure of one system.</summary>
internal sealed record QueryResult(string Workload, string System, double Value);

/// <summary>Fills the systems, builds their indexes, and measures them alternately. A failed write or wrong result ends the run.</summary>
internal sealed class QueryRounds(IReadOnlyList<QuerySystem> systems, TextWriter progress, TimeProvider time)
{
    private const int OrdersOfCustomer = 10;
    private const int GrainsOfWriter = 16;
    private const int WritersDuringBuild = 4;

    private readonly List<QueryResult> results = [];

    public int Few { get; init; } = 10_000;

    /// <summary>The index is built when half of these exist.</summary>
    public int Many { get; init; } = 200_000;

    public int Writers { get; init; } = 64;

    public int Rounds { get; init; } = 5;

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(3);

    public async Task<IReadOnlyList<QueryResult>> RunAsync()
    {
        foreach (var system in systems)
        {
            await PrepareAsync(system);
        }

        // The first round warms up.
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (workload, measure) in Workloads())
            {
                foreach (var system in round % 2 == 0 ? systems : systems.Reverse())
                {
                    await ReportAsync(new(workload, system.Name, await measure(system)), isCounted: round > 0);
                }
            }
        }

        return results;
    }

    private (string Name, Func<QuerySystem, Task<double>> Measure)[] Workloads() =>
    [
        ("writes/s without an index", system => WriteAsync(system, PlainOrderGrain.Name, changes: false)),
        ("writes/s, value unchanged", system => WriteAsync(system, FewOrdersGrain.Name, changes: false)),
        ("writes/s, value changed", system => WriteAsync(system, FewOrdersGrain.Name, changes: true)),
        ($"ms to find 10 of {Few:N0}", system => TimeAsync(Few, customer => system.FindAsync(FewOrdersGrain.Name, customer))),
        ($"ms to find 10 of {Many:N0}", system => TimeAsync(Many, customer => system.FindAsync(ManyOrdersGrain.Name, customer))),
        ($"ms to scan {Few:N0}", system => TimeAsync(Few, system.ScanAsync)),
    ];

    private async Task PrepareAsync(QuerySystem system)
    {
        await progress.WriteLineAsync($"filling {system.Name}");
        await system.StartAsync();
        await FillAsync(system, FewOrdersGrain.Name, 0, Few);
        await FillAsync(system, ManyOrdersGrain.Name, 0, Many / 2);
        await system.DeclareAsync(FewOrdersGrain.Name);
        await system.BuildAsync(FewOrdersGrain.Name);

        await system.DeclareAsync(ManyOrdersGrain.Name);
        var startedAt = time.GetTimestamp();
        var build = system.BuildAsync(ManyOrdersGrain.Name);
        var writes = WriteAsync(system, ManyOrdersGrain.Name, WritersDuringBuild, changes: true, () => build.IsCompleted);
        await build;
        await ReportAsync(new($"seconds to index {Many / 2:N0}", system.Name, time.GetElapsedTime(startedAt).TotalSeconds), true);
        await progress.WriteLineAsync($"{await writes} concurrent writes have succeeded");
        await FillAsync(system, ManyOrdersGrain.Name, Many / 2, Many);
    }

    private static Task FillAsync(QuerySystem system, string orders, int from, int to) =>
        system.FillAsync(orders, from, to, static number => $"c{number / OrdersOfCustomer}");

    private async Task<double> WriteAsync(QuerySystem system, string orders, bool changes)
    {
        var startedAt = time.GetTimestamp();
        var count = await WriteAsync(system, orders, Writers, changes, () => time.GetElapsedTime(startedAt) >= Duration);
        return count / time.GetElapsedTime(startedAt).TotalSeconds;
    }

    // The writers have grains and customers of their own, so that the queries keep their results.
    private static async Task<int> WriteAsync(QuerySystem system, string orders, int writers, bool changes, Func<bool> isOver)
    {
        var grains = system.Services.GetRequiredService<IGrainFactory>();
        var counts = await Task.WhenAll(Enumerable.Range(0, writers).Select(writer => Task.Run(async () =>
        {
            var count = 0;
            do
            {
                var key = $"{(changes ? "changing" : "same")}-{writer}-{count++ % GrainsOfWriter}";
                await grains.GetGrain<IOrderGrain>(GrainId.Create(orders, key)).SetAsync(changes ? $"w{Random.Shared.Next()}" : key);
            }
            while (!isOver());
            return count;
        })));
        return counts.Sum();
    }

    private async Task<double> TimeAsync(int grains, Func<string, Task<int>> find)
    {
        List<double> milliseconds = [];
        var begunAt = time.GetTimestamp();
        do
        {
            var customer = $"c{Random.Shared.Next(grains / OrdersOfCustomer)}";
            var startedAt = time.GetTimestamp();
            var found = await find(customer);
            milliseconds.Add(time.GetElapsedTime(startedAt).TotalMilliseconds);
            if (found != OrdersOfCustomer)
            {
                throw new InvalidOperationException($"Customer {customer} has {OrdersOfCustomer} orders, but {found} were found.");
            }
        }
        while (time.GetElapsedTime(begunAt) < Duration / 2);
        return milliseconds.Order().ElementAt(milliseconds.Count / 2);
    }

    private async Task ReportAsync(QueryResult result, bool isCounted)
    {
        await progress.WriteLineAsync($"{result.System}: {result.Value:N1} {result.Workload}{(isCounted ? "" : " (warm-up)")}");
        if (isCounted)
        {
            results.Add(result);
        }
    }
}

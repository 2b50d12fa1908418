using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Tests.Silos;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>
/// Times queries in a distant cluster while a version without the index rewrites the states. The times are meaningful only if no other
/// test runs.
/// </summary>
[Trait("Tier", "long")]
public sealed class OldWriterCostTests(ITestOutputHelper output) : QueryTests
{
    private const int Grains = 10_000;
    private const int QueriesOfRate = 50;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(70);
    private static readonly TimeSpan QueryPeriod = TimeSpan.FromMilliseconds(200);

    [Fact]
    public async Task Queries_stay_exact_while_an_older_version_keeps_writing()
    {
        await WriteAsync(Old, "0", "CUSTOMER");
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        var keyspace = Keyspace;
        await Task.WhenAll(Enumerable.Range(0, Grains).Select(RewriteAsync));
        await using var app = await AppHost.StartAsync(builder =>
        {
            builder.Services.AddSingleton<IMultiDcClient>(new DistantClient(Store.Client));
            builder.UseOrleans(static silo => silo.UseLocalhostClustering().WithClusterGrains()
                .AddMultiDcGrainStorageAsDefault(static options => options.Application = "shop").AddMultiDcGrainIndex(ByCustomer));
        });
        var queries = app.Services.GetRequiredService<IGrainQueries>();
        await queries.WaitForIndexAsync(ByCustomer);
        await TimeQueryAsync(queries, 0);

        foreach (var rate in (int[])[0, 500, 2500, 5000])
        {
            var timing = TimeQueriesAsync(queries);
            var clock = Stopwatch.StartNew();
            var writes = 0;
            while (!timing.IsCompleted)
            {
                var due = (int)(rate * clock.Elapsed.TotalSeconds);
                await Task.WhenAll(Enumerable.Range(writes, due - writes).Select(static at => at % Grains).Select(RewriteAsync));
                writes = due;
                await Task.Delay(10);
            }

            var times = (await timing).Order().ToArray();
            output.WriteLine(
                $"{writes / clock.Elapsed.TotalSeconds:0} writes per second: median {times[times.Length / 2].TotalMilliseconds:0} ms, "
                + $"longest {times[^1].TotalMilliseconds:0} ms");
        }

        Task RewriteAsync(int grain) => keyspace.PutAsync(
            $"shop/state/{{purchase/{grain}}}/purchase", stored.Replace("CUSTOMER", $"{grain / 10}", StringComparison.Ordinal));
    }

    private static Task<TimeSpan[]> TimeQueriesAsync(IGrainQueries queries) =>
        Task.WhenAll(Enumerable.Range(0, QueriesOfRate).Select(async number =>
        {
            await Task.Delay(number * QueryPeriod);
            return await TimeQueryAsync(queries, number * Grains / 10 / QueriesOfRate);
        }));

    private static async Task<TimeSpan> TimeQueryAsync(IGrainQueries queries, int customer)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var found = await KeysOfAsync(queries.FindAsync(ByCustomer, $"{customer}"));
        Assert.Equal(Enumerable.Range(10 * customer, 10).Select(static grain => $"{grain}"), found);
        return Stopwatch.GetElapsedTime(startedAt);
    }

    private sealed class DistantClient(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        public override Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken) =>
            TravelAsync(() => Inner.ScanShardAsync(request, timeout, cancellationToken));

        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
            TravelAsync(() => Inner.GetAsync(keyspace, key, level, timeout, cancellationToken));

        public override Task<WriteResult> WriteAsync(
            string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
            TravelAsync(() => Inner.WriteAsync(keyspace, operation, timeout, cancellationToken));

        protected override IMultiDcClient Wrap(IMultiDcClient other) => new DistantClient(other);

        private static async Task<T> TravelAsync<T>(Func<Task<T>> send)
        {
            await Task.Delay(RoundTrip / 2).ConfigureAwait(false);
            var reply = await send().ConfigureAwait(false);
            await Task.Delay(RoundTrip / 2).ConfigureAwait(false);
            return reply;
        }
    }
}

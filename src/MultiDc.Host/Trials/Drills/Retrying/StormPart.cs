using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Routing.Shards;

namespace MultiDc.Trials.Drills.Retrying;

/// <summary>Increments the counter while a share of the answers is lost, and writes the answered sums to a file.</summary>
internal sealed record IncrementOrder(int Count, int Shards, double Lost, ulong Seed, string File) : Order<IncrementResult>;

/// <summary>The number of lost answers, and of increments without a known outcome.</summary>
internal sealed record IncrementResult(long AnswersLost, long Undecided);

/// <summary>Returns the value of the counter.</summary>
internal sealed record ReadCounterOrder : Order<long>;

/// <summary>
/// The workers of one datacenter. They increment the counter that all datacenters share, and do not get many of the answers.
/// </summary>
internal sealed class StormPart(DrillSurroundings surroundings) : IDrillPart
{
    public const string Name = "storm";

    private const string Keyspace = "default";
    private const int Workers = 64;

    /// <summary>An increment is repeated until it is answered, also when the leader changes.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop) => order switch
    {
        IncrementOrder add => add.Answer(await AddAsync(add, stop)),
        ReadCounterOrder read => read.Answer(await ReadAsync(stop)),
        _ => null,
    };

    /// <summary>The key of the counter.</summary>
    public static string CounterOf(string prefix) => $"{prefix}/counter";

    public ValueTask DisposeAsync() => default;

    private async Task<long> ReadAsync(CancellationToken stop)
    {
        var key = System.Text.Encoding.UTF8.GetBytes(CounterOf(surroundings.Prefix));
        return await surroundings.Client.GetAsync(Keyspace, key, Patience, stop) is ReadServed { Entry: { } entry }
            ? long.Parse(entry.Value.Span, CultureInfo.InvariantCulture)
            : 0;
    }

    private async Task<IncrementResult> AddAsync(IncrementOrder order, CancellationToken stop)
    {
        var (count, shards, lost, seed, file) = order;
        var random = new SeededRandomSource(seed);
        var chance = new Lock();
        var (answersLost, begun, undecided) = (0, 0, 0);
        using var router = new ShardRouter(new ForgetfulLinks(surroundings.Links, Loses), new(), TimeProvider.System, Jitter, NullLogger<ShardRouter>.Instance);
        var key = System.Text.Encoding.UTF8.GetBytes(CounterOf(surroundings.Prefix));
        var shard = new ShardId(Keyspace, Pauses.ShardOf(CounterOf(surroundings.Prefix), shards));
        var sums = new ConcurrentQueue<long>();
        await Task.WhenAll(Enumerable.Range(0, Workers).Select(_ => Task.Run(
            async () =>
            {
                while (Interlocked.Increment(ref begun) <= count)
                {
                    if (await router.WriteAsync(shard, surroundings.Links.RingPlaces, new AddOperation(key, 1), Patience, stop) is AppliedNumber sum)
                    {
                        sums.Enqueue(sum.Number);
                    }
                    else
                    {
                        Interlocked.Increment(ref undecided);
                    }
                }
            },
            stop)));
        await File.WriteAllLinesAsync(file, sums.Select(static sum => sum.ToString(CultureInfo.InvariantCulture)), stop);
        return new(answersLost, undecided);

        double Jitter()
        {
            lock (chance)
            {
                return random.Next(0, 1_000) / 1_000.0;
            }
        }

        bool Loses()
        {
            var isLost = Jitter() < lost;
            answersLost += isLost ? 1 : 0;
            return isLost;
        }
    }
}

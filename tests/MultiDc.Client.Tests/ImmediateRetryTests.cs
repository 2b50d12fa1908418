using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using Xunit.Abstractions;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>The clock is stopped, and every pause is longer than the timeout. So a transaction that would pause fails instead.</summary>
public sealed class ImmediateRetryTests : IDisposable
{
    private readonly MemoryWorld memory = new();
    private readonly ITestOutputHelper output;
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;

    public ImmediateRetryTests(ITestOutputHelper output)
    {
        this.output = output;
        var time = new FakeTimeProvider();
        var ring = RingSnapshot.Empty.WithKeyspace(new("shop", 1, [A, B, C])).WithKeyspace(new("other", 1, [A, B, C]));
        memory.World.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(memory.World, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        var cache = new RingCache(memory.World, time, NullLogger<RingCache>.Instance);
        client = new MultiDcClient(memory.World, cache, router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_transaction_survives_two_conflicts_without_a_pause() => Assert.False(await PausesAsync(conflicts: 2));

    [Fact]
    public async Task The_third_conflict_causes_a_pause() => Assert.True(await PausesAsync(conflicts: 3));

    [Fact]
    public async Task Frequent_conflicts_cause_pauses_in_their_keyspace_until_they_are_rare_again()
    {
        for (var i = 0; i < 5; i++)
        {
            await PausesAsync(conflicts: 2);
        }

        Assert.True(await PausesAsync(conflicts: 1));
        Assert.False(await PausesAsync(conflicts: 1, "other"));
        for (var i = 0; i < 50; i++)
        {
            await PausesAsync(conflicts: 0);
        }

        Assert.False(await PausesAsync(conflicts: 1));
    }

    [Fact]
    public void On_a_hot_key_immediate_retries_add_less_than_a_tenth_to_the_attempts()
    {
        (int Callers, int Clients)[] crowds = [(2, 1), (2, 2), (4, 1), (4, 4), (16, 1), (16, 3), (16, 16)];
        Assert.All(crowds, crowd =>
        {
            var always = AttemptsPerCommit(crowd.Callers, crowd.Clients, alwaysPauses: true);
            var actual = AttemptsPerCommit(crowd.Callers, crowd.Clients, alwaysPauses: false);
            output.WriteLine($"{crowd}: {actual:0.00} attempts per commit, and {always:0.00} if every conflict causes a pause");
            Assert.InRange(actual / always, 0, 1.1);
        });
    }

    // A model of one key: an attempt takes 8 to 12 ms, and commits unless another one has committed in the meantime.
    private static double AttemptsPerCommit(int callers, int clients, bool alwaysPauses)
    {
        const int Commits = 5000;
        var random = new Random(1);
        var recent = Enumerable.Range(0, clients).Select(static _ => new RecentConflicts()).ToArray();
        var running = new PriorityQueue<(RecentConflicts Recent, int Conflicts, TimeSpan Start), TimeSpan>();
        for (var caller = 0; caller < callers; caller++)
        {
            Begin(recent[caller % clients], 0, TimeSpan.Zero);
        }

        var attempts = 0;
        var lastCommit = TimeSpan.Zero;
        for (var commits = 0; commits < Commits && running.TryDequeue(out var attempt, out var now); attempts++)
        {
            var isConflict = lastCommit > attempt.Start;
            attempt.Recent.Record(isConflict);
            if (!isConflict)
            {
                commits++;
                lastCommit = now;
                Begin(attempt.Recent, 0, now);
                continue;
            }

            var conflicts = attempt.Conflicts + 1;
            if (alwaysPauses || !attempt.Recent.AllowsImmediateRetry(conflicts))
            {
                now += TransactionLoop.LongestPause(conflicts, now - attempt.Start) * random.NextDouble();
            }

            Begin(attempt.Recent, conflicts, now);
        }

        return (double)attempts / Commits;

        void Begin(RecentConflicts of, int conflicts, TimeSpan start) =>
            running.Enqueue((of, conflicts, start), start + TimeSpan.FromMilliseconds(8 + (4 * random.NextDouble())));
    }

    private async Task<bool> PausesAsync(int conflicts, string keyspace = "shop")
    {
        var commits = 0;
        memory.Refuse = _ => new AppliedBatch(new(1), ++commits > conflicts, []);

        // Each transaction uses a new copy of the client, as a web request with its own session does.
        var result = await TransactionLoop.RunAsync(
            client.WithPriority(), keyspace, IncrementAsync, TimeSpan.FromMilliseconds(3), null, default, jitter: static () => 0.99);
        if (result.Outcome is Applied)
        {
            Assert.Equal(conflicts + 1, result.Attempts);
            return false;
        }

        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(result.Outcome).Reason);
        return true;

        static async Task<bool> IncrementAsync(MultiDcTransaction transaction)
        {
            transaction.Put("n", $"{await transaction.GetNumberAsync("n") + 1}");
            return true;
        }
    }
}

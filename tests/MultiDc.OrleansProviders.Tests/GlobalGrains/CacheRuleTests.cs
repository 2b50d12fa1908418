using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>The rules of cached reads and of following callers that need no running silo.</summary>
[Trait("Tier", "quick")]
public sealed class CacheRuleTests : ProviderTests
{
    private const int Budget = 64 << 10;

    private static readonly SiloRecord Peer = new("7", "eu", "10.0.0.1:11111@5", "10.0.0.1:11112", "AB12");
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private interface IChanging
    {
        [CachedRead]
        Task<int> GetAsync() => Task.FromResult(0);
    }

    private interface IStreaming
    {
        [ReadOnly, CachedRead]
        IAsyncEnumerable<int> ListAsync() => AsyncEnumerable.Empty<int>();
    }

    private interface IReading
    {
        [ReadOnly, CachedRead]
        Task<int> GetAsync() => Task.FromResult(0);
    }

    private interface IEnumerating : IReading
    {
        IAsyncEnumerable<int> ListAsync() => AsyncEnumerable.Empty<int>();
    }

    [Theory]
    [InlineData(typeof(Enumerating), "IReading.GetAsync, but its enumeration ListAsync could change it")]
    [InlineData(typeof(Changing), "IChanging.GetAsync, which is not read-only")]
    [InlineData(typeof(Streaming), "IStreaming.ListAsync, which does not return a single result")]
    [InlineData(typeof(Transactional), "IReading.GetAsync, but takes part in transactions")]
    [InlineData(typeof(Misplaced), "its own method GetAsync, where callers cannot see it")]
    public void A_method_that_cannot_be_cached_stops_the_start(Type grain, string problem)
    {
        var rules = RulesOf(static _ => { }, grain);

        Assert.Contains(rules.FindProblems(), found => found.Contains($"{grain} has [CachedRead] on {problem}"));
    }

    [Theory]
    [InlineData(100, 0, true)]
    [InlineData(100, 10, true)]
    [InlineData(100, 5, false)]
    [InlineData(1_000, 0, true)]
    [InlineData(11_000, 0, false)]
    public void A_grain_follows_a_steady_caller_with_nine_tenths_of_its_calls(int pauseMilliseconds, int callsPerLocalCall, bool moves)
    {
        var tally = new CallerTally();

        var verdicts = Enumerable.Range(1, 300).Where(number =>
        {
            var isTipped = tally.CountRemoteCall("us", TimeSpan.FromMilliseconds(number * pauseMilliseconds));
            tally.CountCall();
            if (callsPerLocalCall > 0 && number % callsPerLocalCall == 0)
            {
                tally.CountCall();
            }

            return isTipped;
        }).ToArray();

        Assert.Equal(moves, verdicts.Length > 0);
        Assert.All(verdicts, number => Assert.True(number >= 20 && (number - 1) * pauseMilliseconds >= 10_000));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Bursts_of_calls_move_a_grain_only_if_a_cache_may_have_answered_between_them(bool isCacheMiss)
    {
        var tally = new CallerTally();

        var moves = Enumerable.Range(0, 100).Any(call => tally.CountRemoteCall("us", call / 50 * 15 * Second, isCacheMiss));

        Assert.Equal(isCacheMiss, moves);
    }

    [Fact]
    public void A_returned_permit_ends_its_revocations_and_a_late_read_gets_no_new_one()
    {
        var table = new PermitTable();
        table.TryList(GrainOf(0), new(), Peer, "own", Second);
        table.TryList(GrainOf(1), new(), Peer, "own", Second);
        var revocation = Assert.Single(table.BeginChange(GrainOf(0), new(), Second));

        table.TakeBack(Peer.Id, Second);

        Assert.True(revocation.Task.IsCompleted);
        Assert.Null(table.TryList(GrainOf(1), new(), Peer, "own", 2 * Second));
        Assert.Empty(table.BeginChange(GrainOf(1), new(), 2 * Second));
    }

    [Fact]
    public void Results_stay_within_the_budget_and_unused_ones_make_room()
    {
        var table = new ResultTable(Budget);
        var stored = Enumerable.Range(0, 200).Count(number => TryStore(table, number, TimeSpan.Zero));
        Assert.InRange(stored, 40, 64);
        Assert.InRange(table.Bytes, 1, Budget);

        Assert.False(TryStore(table, 200, 10 * Second));
        Assert.NotNull(table.Find(GrainOf(0), []));
        Assert.True(TryStore(table, 200, 20 * Second));

        Assert.NotNull(table.Find(GrainOf(0), []));
        Assert.Null(table.Find(GrainOf(1), []));
    }

    [Fact]
    public void A_permit_is_retired_when_its_results_are_no_longer_used()
    {
        var table = new ResultTable(Budget);
        TryStore(table, 0, TimeSpan.Zero);
        var permit = table.Hold(Peer, 1, out _);

        Assert.False(table.TryRetire(permit, ResultTable.SweepPeriod));
        Assert.True(table.TryRetire(permit, 2 * ResultTable.SweepPeriod));
        Assert.Equal(0, table.Bytes);
    }

    [Fact]
    public void Two_owners_with_the_same_epoch_have_different_permits()
    {
        var table = new ResultTable(Budget);

        Assert.NotSame(table.Hold(Peer, 1, out _), table.Hold(Peer with { Id = "8" }, 1, out _));
    }

    [Fact]
    public void A_reader_leaves_a_tenth_of_its_permit_for_clock_drift()
    {
        var permit = new HeldPermit(Peer, 1);

        permit.Extend(askedAt: Second, 2 * Second);

        Assert.True(permit.IsValidAt(2.79 * Second));
        Assert.False(permit.IsValidAt(2.81 * Second));
    }

    [Fact]
    public void A_silent_reader_delays_one_write_and_is_then_not_listed_for_a_while()
    {
        var table = new PermitTable();
        var reads = new ActivationReads();
        PermitTable.GrantAfterRead(table.TryList(Given.Ada, reads, Peer, "own", Second)!.Value, reads, 5 * Second, Second);

        var revocation = Assert.Single(table.BeginChange(Given.Ada, reads, Second));
        Assert.Empty(table.BeginChange(Given.Ada, reads, Second));
        Assert.Equal(3 * Second, Assert.Single(table.OpenRevocationsOf(Given.Ada)).Deadline);
        table.Expire(revocation);

        Assert.True(revocation.Task.IsCompleted);
        Assert.Null(table.TryList(GrainOf(1), new(), Peer, "own", 30 * Second));
        Assert.NotEqual(revocation.Permit.Epoch, table.TryList(GrainOf(1), new(), Peer, "own", 34 * Second)!.Value.Permit.Epoch);
    }

    private static GrainId GrainOf(int number) => GrainId.Create("price", $"{number}");

    private static bool TryStore(ResultTable table, int grain, TimeSpan now)
    {
        var cached = table.BeginRead(GrainOf(grain));
        var hasRoom = table.Store(cached, table.Hold(Peer, 1, out _), [], new byte[1024], now);
        table.EndRead(cached);
        return hasRoom;
    }

    private GlobalGrainRules RulesOf(Action<MultiDcGlobalGrainOptions> configure, params Type[] classes) => Silo(
        silo => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcGlobalGrains(configure)
            .Configure<GrainTypeOptions>(options => options.Classes.UnionWith(classes)),
        "MultiDc:Application=shop").GetRequiredService<GlobalGrainRules>();

    private sealed class Changing : IChanging;

    private sealed class Enumerating : IEnumerating;

    private sealed class Streaming : IStreaming;

    private sealed class Transactional(ITransactionalState<Notes> state) : IReading
    {
        public ITransactionalState<Notes> State => state;
    }

    private sealed class Misplaced
    {
        [CachedRead]
        public static Task<int> GetAsync() => Task.FromResult(0);
    }
}

using System.Collections.Concurrent;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Drills.Gray;

namespace MultiDc.Host.Tests.Drills;

/// <summary>How <c>multidc drill gray</c> reads its faults, computes its figures and reaches its verdict.</summary>
public sealed class GrayDrillTests
{
    private static readonly GrayWindow Window = new(100, 120);
    private static readonly CallFigures Quick = new(96, 0, 90, 300, 900, 1);
    private static readonly CallFigures Failing = Quick with { Failed = 2, P99Ms = 10_000, FirstFailure = "timeout" };
    private static readonly CallFigures Slow = Quick with { SettledP90Ms = 301 };

    [Fact]
    public void The_default_run_has_every_kind_of_fault() =>
        Assert.Equal(Enum.GetValues<GrayKind>(), GrayFault.Table.Select(static text => GrayFault.Parse(text).Kind).Distinct().Order());

    [Fact]
    public void Settings_replace_the_defaults()
    {
        var fault = GrayFault.Parse("slow-disk:ms=250,in=dc2,for=100,every=900");
        Assert.Equal((250, "dc2", 100, 900), (fault.DelayMs, fault.Victim, fault.ActiveMs, fault.PeriodMs));
    }

    [Theory]
    [InlineData("kill", null, 16)]
    [InlineData("overload-link", null, 30)]
    [InlineData("overload-link", 5, 5)]
    [InlineData("kill:seconds=7", 5, 7)]
    public void The_most_specific_duration_applies(string text, int? seconds, int expected) =>
        Assert.Equal(expected, GrayFault.Parse(text, seconds).Seconds);

    [Theory]
    [InlineData("slow", "is not a fault")]
    [InlineData("kill:ms=5", "has no setting 'ms'")]
    [InlineData("slow-disk:ms", "whole number")]
    [InlineData("lossy-link:percent=101", "1 to 100")]
    [InlineData("slow-disk:in=dc4", "does not name a datacenter")]
    [InlineData("slow-disk:every=100", "rhythm")]
    [InlineData("starved:for=600", "rhythm")]
    [InlineData("kill:in=all", "one datacenter")]
    [InlineData("cut-link:in=dc2", "different datacenters")]
    public void An_invalid_fault_is_refused(string text, string reason) =>
        Assert.Contains(reason, Assert.Throws<FormatException>(() => GrayFault.Parse(text)).Message);

    [Fact]
    public void One_callers_gap_is_not_hidden_by_the_other() => Assert.Equal(
        14, Window.Measure([Call(105, 106), .. Enumerable.Range(100, 20).Select(static at => Call(at, at) with { Caller = "dc3" })])
            .GapSeconds);

    [Fact]
    public void A_quick_refusal_counts_as_a_timeout() =>
        Assert.Equal(new(1, 1, 10_000, 10_000, 10_000, 20, "refused"), Window.Measure([Call(110, 110.001, "refused")]));

    [Fact]
    public void The_p90_leaves_out_the_first_eight_seconds_and_later_calls() =>
        Assert.Equal(100, Window.Measure([Call(107, 112), Call(108, 108.1), Call(120, 125)]).SettledP90Ms);

    [Fact]
    public void A_rate_counts_only_what_succeeded_before_the_fault_ended() =>
        Assert.Equal(1 / 20.0, Window.RateOf([Call(101, 102), Call(101, 102, "refused"), Call(119, 121)]));

    [Fact]
    public void A_grains_outage_ends_with_the_first_answer_to_a_later_call() =>
        Assert.Equal(new(6, false), Window.OutageOf([[Call(101, 101, "lost"), Call(102, 111), Call(106, 107)], [Call(102, 103)]]));

    [Fact]
    public void An_answer_after_the_fault_leaves_the_outage_open() => Assert.Equal(new(9, true), Window.OutageOf([[Call(111, 121)]]));

    [Theory]
    [InlineData("dc1/dc1-a is degraded: flushes take 600 ms", true)]
    [InlineData("dc2/dc2-a is degraded: round trips to dc1 take 400 ms", false)]
    [InlineData("dc1 leads, and dc2/dc2-a is degraded", false)]
    public void Status_must_name_the_right_datacenter(string output, bool isNamed) =>
        Assert.Equal(isNamed, StatusPoll.NamesDegraded(output, "dc1"));

    [Fact]
    public void A_fault_of_one_datacenter_must_spare_the_others()
    {
        var good = Result("slow-disk");
        Assert.Empty(good.Problems);
        Misses("condition 1: 2 of 96 gets failed", good with { Gets = Failing });
        Misses("condition 1: a datacenter completed no put", good with { Puts = Quick with { GapSeconds = 3.01 } });
        Misses("condition 1: the p90 of local grain calls", good with { Grains = new(Slow, 0) });
        Misses("condition 1: healthy application silos lost 1", good with { Grains = new(Quick, 1) });
        Misses("condition 1: shards average", good with { Leaders = Leaders(inFirst: 0, terms: 2.125) });
        Misses("grains:", good with { Grains = new(Quick, 0, Failing, new(20.5, true)) });
        Misses("safety:", good with { ReadBack = new(10, 1) });
    }

    [Fact]
    public void Equal_slowness_may_delay_calls_but_not_move_leaders()
    {
        var good = Result("slow-disk:ms=700,in=all") with { Puts = Quick with { SettledP90Ms = 3_100 }, Leaders = Leaders(8, 0) };
        Assert.Empty(good.Problems);
        Misses("condition 2: shards average", good with { Leaders = Leaders(8, 0.125) });
        Misses("condition 2: the p90", good with { Puts = Quick with { SettledP90Ms = 3_101 } });
    }

    [Fact]
    public void Bulk_writers_must_reach_half_of_the_link()
    {
        Assert.Empty((Result("bulk") with { Writers = new(Quick, 25) }).Problems);
        Misses("condition 3: the writers", Result("bulk") with { Writers = new(Quick, 24.9) });
    }

    [Fact]
    public void A_fault_must_be_named_if_it_is_severe_or_moves_the_leaders()
    {
        Misses("condition 4: status", Result("slow-disk:ms=200") with { NamedAfterSeconds = null, Leaders = Leaders(8, 0) });
        Misses("condition 4: status", Result("lossy-link") with { NamedAfterSeconds = 10.1 });
        Assert.Empty((Result("slow-disk:ms=20") with { NamedAfterSeconds = null, Leaders = Leaders(8, 0) }).Problems);
    }

    [Fact]
    public void A_kill_has_a_stricter_limit_for_the_gap() =>
        Misses("condition 4: writes paused", Result("kill") with { Puts = Quick with { GapSeconds = 1.1 } });

    [Fact]
    public void An_overload_may_refuse_calls_but_must_keep_its_throughput_and_end()
    {
        var good = Result("overload-link") with { Puts = Failing, Writers = new(Failing, 7.1), Overload = new(10, 100, 250) };
        Assert.Empty(good.Problems);
        Misses("overload: the writers", good with { Writers = new(Failing, 6.9) });
        Misses("overload: the writers", good with { Writers = new(Failing, 0), Overload = new(0, 100, 250) });
        Misses("overload: healthy application silos", good with { Grains = new(Quick, 1) });
        Misses("overload: the p90", good with { Overload = new(10, 100, 251) });
    }

    [Fact]
    public async Task A_put_that_disappears_is_found()
    {
        var store = new MemoryStore();
        var callers = new GrayCallers(store, new("memory", "", 16, PutRate: 0, GetRate: 0, Writers: 1), "dc1", 0, TimeProvider.System);
        callers.Start();
        var key = await store.FirstKey.Task;
        var calls = await callers.StopAsync();
        Assert.Equal(new(calls.Length, 0), await callers.ReadBackAsync());
        await store.PutAsync(key, []);
        Assert.Equal(new(calls.Length, 1), await callers.ReadBackAsync());
    }

    internal static DrillReport Report() => new GrayReport(
        [
            Result("slow-disk") with { Puts = Failing, Grains = new(Quick, 0, Failing, new(15.5, true)) },
            new(GrayFault.Parse("slow-disk"), EtcdStore.Name, Slow, Slow) { Leaders = Leaders(8, 0) },
            Result("overload-link") with { Writers = new(Failing, 8), Overload = new(9, 100, 110), NamedAfterSeconds = null },
        ],
        []);

    private static GrayCall Call(double start, double end, string? failure = null) => new(GrayCall.Put, "dc2", start, end, failure);

    private static LeaderFigures Leaders(int inFirst, double terms) =>
        new(new Dictionary<string, int> { ["dc1"] = inFirst, ["dc2"] = 8 - inFirst, ["dc3"] = 0 }, terms);

    private static GrayResult Result(string fault) => new(GrayFault.Parse(fault), MultiDcStore.Name, Quick, Quick)
    {
        Leaders = Leaders(inFirst: 0, terms: 2), Grains = new(Quick, 0), NamedAfterSeconds = 10, ReadBack = new(150, 0),
    };

    private static void Misses(string problem, GrayResult result) => Assert.StartsWith(problem, Assert.Single(result.Problems));

    private sealed class MemoryStore : IGrayStore
    {
        private readonly ConcurrentDictionary<string, byte[]> values = new();

        public TaskCompletionSource<string> FirstKey { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task PutAsync(string key, byte[] value)
        {
            values[key] = value;
            FirstKey.TrySetResult(key);
            return Task.CompletedTask;
        }

        public Task<ReadOnlyMemory<byte>> GetAsync(string key) => Task.FromResult<ReadOnlyMemory<byte>>(values[key]);
    }
}

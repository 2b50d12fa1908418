using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Time;

namespace MultiDc.Client.Tests;

/// <summary>The search for a cut of two keyspaces, with shards that answer as each test says. Each round takes 100 ms.</summary>
public sealed class CutSearchTests
{
    private static readonly KeyspaceDescriptor[] Keyspaces = [new("bank", 2, []), new("shop", 1, [])];
    private readonly FakeTimeProvider time = new();
    private readonly List<(CutStep Step, DateTimeOffset At)> rounds = [];
    private readonly List<string> resumed = [];
    private readonly List<ScanRequest> requests = [];
    private TimeSpan roundTime = TimeSpan.FromMilliseconds(100);
    private Func<ShardId, CutStep, ScanReply> answer = static (_, _) => Look(1, 1);

    private bool IsPaused => rounds.FindLast(static round => round.Step != CutStep.Look).Step == CutStep.Pause;

    private int Pauses => rounds.Count(static round => round.Step == CutStep.Pause);

    [Fact]
    public async Task Quiet_keyspaces_take_two_rounds_and_no_pause_even_if_their_logs_grow()
    {
        answer = (shard, _) => Look((shard.Keyspace == "shop" ? 300 : 100 * (shard.Number + 1)) + rounds.Count, 7);
        var cut = await FindAsync();

        Assert.Equal([CutStep.Look, CutStep.Look], rounds.Select(static round => round.Step));
        Assert.Equal([WatchToken.OfAllShards("bank", [new(101), new(201)]), WatchToken.OfAllShards("shop", [new(301)])], cut.Revisions);
        Assert.Equal(rounds[1].At, cut.At);
    }

    [Fact]
    public async Task A_change_between_two_rounds_and_an_intent_each_cost_more_rounds()
    {
        answer = (shard, _) => shard != new ShardId("bank", 1) ? Look(5, 5) : rounds.Count switch
        {
            1 => Look(10, 10),
            2 => Look(11, 11),
            3 => Look(12, null),
            _ => Look(13, 13),
        };

        Assert.Equal(13UL, (await FindAsync()).Revisions[0].RevisionOf(1)!.Value.Value);
        Assert.Equal((5, 0), (rounds.Count, Pauses));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Busy_keyspaces_are_paused_until_a_pause_works_with_a_rest_in_between(int working)
    {
        answer = (_, _) => IsPaused && Pauses == working ? Look(1000, 1000) : Look(rounds.Count, rounds.Count);
        var cut = await FindAsync();

        Assert.Equal(1000UL, cut.Revisions[1].RevisionOf(0)!.Value.Value);
        Assert.Equal((working, 3 * working, CutStep.Resume), (Pauses, resumed.Count, rounds[^1].Step));
        var begun = rounds.Where(static round => round.Step == CutStep.Pause).Select(static round => round.At).ToArray();
        Assert.All(begun.Zip(begun.Skip(1)), static pair => Assert.True(pair.Second - pair.First >= Cut.MaxPause * (1 + Cut.RestsOfPause)));
    }

    [Fact]
    public async Task Far_apart_a_pause_is_prolonged_until_open_transactions_have_finished()
    {
        roundTime = TimeSpan.FromMilliseconds(600);
        answer = (_, _) => rounds.Count(static round => round.Step == CutStep.Prolong) < 4 ? Look(rounds.Count, null) : Look(1000, 1000);

        Assert.Null((await FindAsync()).Rejection);
        Assert.Equal((1, CutStep.Resume), (Pauses, rounds[^1].Step));
    }

    [Fact]
    public async Task A_shard_that_keeps_an_intent_is_named()
    {
        answer = static (shard, _) => Look(5, shard.Keyspace == "shop" ? null : 5);
        var cut = await FindAsync();

        Assert.Equal((RejectionReason.Unavailable, CutSearch.MostPauses, false), (cut.Rejection!.Reason, Pauses, IsPaused));
        Assert.Contains("shard shop/0 has unfinished transactions", cut.Rejection.Detail, StringComparison.Ordinal);
        Assert.Empty(cut.Revisions);
    }

    [Fact]
    public async Task Nothing_is_paused_while_a_shard_has_no_leader()
    {
        answer = (shard, _) => shard.Number == 1 ? Refused(RejectionReason.Unavailable) : Look(rounds.Count, rounds.Count);

        Assert.Equal("shard bank/1: no", (await FindAsync()).Rejection!.Detail);
        Assert.Equal(0, Pauses);
    }

    [Fact]
    public async Task A_missing_right_is_named_and_the_other_keyspace_goes_on()
    {
        answer = (shard, step) =>
            step != CutStep.Look && shard.Keyspace == "shop" ? Refused(RejectionReason.AccessDenied) : Look(rounds.Count, rounds.Count);
        var refusal = (await FindAsync()).Rejection!;

        Assert.Equal(RejectionReason.AccessDenied, refusal.Reason);
        Assert.Contains("the 'write' permission on all of keyspace 'shop'", refusal.Detail, StringComparison.Ordinal);
        Assert.Equal(["bank/0", "bank/1"], resumed);
    }

    [Fact]
    public async Task A_keyspace_that_nobody_writes_needs_no_right_to_pause_it()
    {
        answer = (shard, step) => shard.Keyspace == "bank" ? Look(rounds.Count, IsPaused ? 1 : rounds.Count)
            : step == CutStep.Look ? Look(1, 1)
            : Refused(RejectionReason.AccessDenied);

        Assert.Null((await FindAsync()).Rejection);
        Assert.Equal(1, Pauses);
    }

    [Fact]
    public async Task A_cancelled_search_ends_its_pause()
    {
        using var stop = new CancellationTokenSource();
        answer = (_, step) =>
        {
            if (step == CutStep.Pause)
            {
                stop.Cancel();
            }

            return Look(rounds.Count, rounds.Count);
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => FindAsync(null, stop.Token));
        Assert.Equal(3, resumed.Count);
    }

    [Fact]
    public async Task A_prefix_in_one_shard_needs_one_look_without_intents_however_busy_it_is()
    {
        answer = (_, _) => Look(rounds.Count, rounds.Count < 3 ? null : rounds.Count);
        var cut = await FindAsync(new("a/"u8.ToArray(), [0], MayPause: false));

        Assert.Equal(3UL, cut.Revisions[0].RevisionOf(0)!.Value.Value);
        Assert.Equal([null, 1, 2], requests.Select(static request => request.LookedAt?.Value));
        Assert.All(requests, static request => Assert.Equal("a/"u8, request.Prefix.Span));
    }

    [Fact]
    public async Task A_search_that_may_not_pause_outlasts_a_burst_but_refuses_constant_changes()
    {
        var scope = new CutScope(default, [0, 1], MayPause: false);
        answer = (_, _) => Look(rounds.Count, Math.Min(rounds.Count, 12));
        Assert.Null((await FindAsync(scope)).Rejection);

        answer = (_, _) => Look(rounds.Count, rounds.Count);
        var refusal = (await FindAsync(scope)).Rejection!;
        Assert.Equal((RejectionReason.Overloaded, 0), (refusal.Reason, Pauses));
        Assert.Contains("MayPauseWrites", refusal.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_search_waits_for_a_reported_rest_and_not_much_longer()
    {
        var restEnd = time.GetUtcNow() + TimeSpan.FromSeconds(3);
        answer = (shard, _) => Busy(shard.Number == 1 ? restEnd - time.GetUtcNow() : TimeSpan.Zero, IsPaused);

        Assert.Null((await FindAsync()).Rejection);
        Assert.InRange(rounds.Single(static round => round.Step == CutStep.Pause).At, restEnd, restEnd + TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task A_snapshot_does_not_wait_for_a_rest_beyond_its_timeout()
    {
        answer = (_, _) => Busy(TimeSpan.FromSeconds(8), isPaused: false);
        var refusal = (await FindAsync(new(default, [0, 1], MayPause: true))).Rejection!;

        Assert.Equal((RejectionReason.Overloaded, 0), (refusal.Reason, Pauses));
        Assert.Contains("raise the timeout", refusal.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pause_ends_at_once_if_a_leader_does_not_take_part_and_is_retried_more_often()
    {
        answer = (shard, _) => Busy(TimeSpan.Zero, IsPaused && (shard.Number == 0 || Pauses > CutSearch.MostPauses));

        Assert.Null((await FindAsync()).Rejection);
        Assert.Equal(
            [CutStep.Pause, CutStep.Look, CutStep.Resume],
            rounds.Select(static round => round.Step).SkipWhile(static step => step != CutStep.Pause).Take(3));
    }

    // A shard that changes in every round unless it is paused, and reports its pause and its rest.
    private ScanReply Busy(TimeSpan rest, bool isPaused) => Look(rounds.Count, isPaused ? 0 : rounds.Count) with
    {
        IsPaused = isPaused,
        RestsFor = rest > TimeSpan.Zero ? rest : TimeSpan.Zero,
    };

    private static ScanReply Look(int revision, int? unchangedSince) =>
        new([], false, null, new((ulong)revision)) { UnchangedSince = unchangedSince is { } since ? new((ulong)since) : null };

    private static ScanReply Refused(RejectionReason reason) => new([], false, new(reason, "no"));

    private async Task<KeyspaceCut> FindAsync(CutScope? scope = null, CancellationToken cancellationToken = default)
    {
        var search = new CutSearch(scope is null ? Keyspaces : Keyspaces[..1], AskAsync, time, static () => 0.5, scope);
        return (await time.DriveAsync(() => search.RunAsync(TimeSpan.FromSeconds(5), cancellationToken), TimeSpan.FromMinutes(2))).Result;
    }

    private Task<ScanReply> AskAsync(KeyspaceDescriptor keyspace, int number, ScanRequest request, TimeSpan timeout, CancellationToken stop)
    {
        var step = request.Cut;
        requests.Add(request);
        if (stop.IsCancellationRequested)
        {
            return Task.FromCanceled<ScanReply>(stop);
        }

        if ((keyspace.Name, number) == ("bank", 0))
        {
            rounds.Add((step, time.GetUtcNow()));
            time.Advance(roundTime);
        }

        if (step == CutStep.Resume)
        {
            resumed.Add(keyspace.ShardAt(number).ToString());
        }

        return Task.FromResult(answer(keyspace.ShardAt(number), step));
    }
}

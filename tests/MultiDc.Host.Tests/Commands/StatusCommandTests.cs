using Microsoft.Extensions.Time.Testing;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Host.Tests.Doctor;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Commands;

public sealed class StatusCommandTests
{
    private static readonly RingSnapshot Ring = SampleFacts.Healthy.Ring!;
    private static readonly IReadOnlyList<ReplicaStatus> Healthy = SampleFacts.Healthy.Replicas;
    private static readonly ReplicaStatus Others = new(ReplicaStatus.Others, "", "unreachable", "why", "", 0, null, 0, 0, 0, 0);

    private readonly CommandRun command = new(new() { Ring = Ring });
    private readonly HurriedTime time = new();

    public StatusCommandTests()
    {
        command.Time = time;
        Answer(Healthy);
    }

    private static IEnumerable<ReplicaStatus> OfRing => Healthy.Take(3);

    [Fact]
    public async Task A_healthy_system_is_safe_at_once()
    {
        var (exitCode, output, _) = await command.RunAsync("status", "--wait", "safe");
        Assert.Equal((0, 0), (exitCode, time.Pauses));
        Assert.Contains("verdict: safe: all replicas run and have caught up, so every shard survives", output);
        Assert.Contains("\"safe\":true,\"reasons\":[]", (await command.RunAsync("status", "--json")).Out);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_list_without_the_replicas_of_keyspaces_is_no_success(bool isRingKnown)
    {
        command.Client.Ring = isRingKnown ? Ring : null;
        Answer([.. OfRing, Others]);
        var (exitCode, _, error) = await command.RunAsync("status", "--json");
        Assert.Equal(5, exitCode);
        Assert.Contains("not safe: no datacenter has returned the keyspaces", error);

        // It asks again while it has time.
        time.Paused = () =>
        {
            command.Client.Ring = Ring;
            Answer(Healthy);
        };
        (exitCode, var output, _) = await command.RunAsync("status");
        Assert.Equal(0, exitCode);
        Assert.Contains("orders/5@west", output);
    }

    [Fact]
    public async Task A_system_that_is_being_founded_is_shown_at_once_and_is_not_safe()
    {
        command.Client.Ring = null;
        Answer([.. OfRing.Select(static one => one with { State = "founding" }), Others]);
        var (exitCode, output, _) = await command.RunAsync("status");
        Assert.Equal((0, 0), (exitCode, time.Pauses));
        Assert.Contains("verdict: not safe", output);
        Assert.Equal(5, (await command.RunAsync("status", "--wait", "safe")).ExitCode);
    }

    [Fact]
    public async Task The_gate_opens_only_when_the_datacenter_is_back()
    {
        Answer(SampleFacts.Healthy.Without(SampleFacts.West).Replicas);
        Assert.Equal(0, (await command.RunAsync("status")).ExitCode);
        var (exitCode, _, error) = await command.RunAsync("status", "--wait", "safe", "--timeout", "5.5");
        Assert.Equal((5, 5), (exitCode, time.Pauses));
        Assert.Contains("not safe: 7 replicas are unreachable: multidc.ring/0@west, orders/0@west, orders/1@west and others", error);

        time.Paused = () => Answer(time.Pauses == 8 ? Healthy : [.. command.Client.Replicas]);
        Assert.Equal((0, 8), ((await command.RunAsync("status", "--wait", "safe")).ExitCode, time.Pauses));
    }

    [Fact]
    public async Task Under_load_a_replica_must_have_applied_what_was_committed_a_moment_before()
    {
        static IEnumerable<ReplicaStatus> At(ulong commit, ulong applied) =>
            Healthy.Select(one => one with { CommitIndex = commit, AppliedIndex = applied });

        Answer(At(100, 90));
        time.Paused = () => Answer(At(200, 190));
        Assert.Contains("verdict: safe", (await command.RunAsync("status")).Out);
        time.Paused = () => Answer(At(300, 199));
        Assert.Contains("verdict: not safe: 21 replicas have not caught up", (await command.RunAsync("status")).Out);
    }

    [Fact]
    public void Each_flaw_of_one_replica_is_named()
    {
        Assert.Equal("replicas of orders are missing in the list", Reason(OfRing));
        Assert.Equal("1 replica is joining: orders/0@west", Reason(With("orders/0@west", static one => one with { State = "joining" })));
        Assert.Equal("1 replica is denied: orders/0@west", Reason(With("orders/0@west", static one => one with { State = "denied" })));
        Assert.Equal("1 shard has no leader: orders/0", Reason(With("orders/0@east", static one => one with { Role = "Follower" })));
        Assert.Contains("does not follow its leader", Reason(With("orders/0@west", static one => one with { Term = 6 })));
        Assert.Contains("does not follow its leader", Reason(With("orders/0@west", static one => one with { Leader = null })));
        Assert.Contains("has not caught up", Reason(With("orders/0@west", static one => one with { AppliedIndex = 99 })));
        Assert.Equal(
            "1 replica is fetching its watch history: orders/0@west",
            Reason(With("orders/0@west", static one => one with { IsFetchingHistory = true })));
        Assert.Equal("", Reason(With("orders/0@west", static one => one with { AppliedIndex = 0, Role = "Witness" })));
        Assert.StartsWith(
            "the ring has 2 leaders: multidc.ring/0@east, multidc.ring/0@west. If that lasts, their silos have founded different systems",
            Reason(With("multidc.ring/0@west", static one => one with { Role = "Leader" })));

        var changing = Ring.WithReplicas("orders", new Dictionary<DatacenterId, int> { [SampleFacts.West] = 0 });
        Assert.Equal(["the replicas of orders are being changed"], StatusVerdict.Of(changing, Healthy, Healthy).Reasons);
    }

    [Fact]
    public async Task Bytes_and_time_left_are_shown_also_during_the_wait()
    {
        const string line = "orders/0@west catches up from a snapshot: 250 MB left, about 40 s; writes are slowed to 125 MB/s";
        ReplicaCatchUp[] behind = [new("orders/0@west", true, 250_000_000, 40, 125_000_000)];
        Answer(With("orders/0@west", static one => one with { AppliedIndex = 0 })
            .Select(one => one.Replica == "orders/0@east" ? one with { CatchUps = behind } : one));
        var (_, output, error) = await command.RunAsync("status", "--wait", "safe", "--timeout", "8");
        Assert.Contains(line, output);
        Assert.Equal(2, error.Split(line).Length - 1);
        Assert.Contains("\"bytesLeft\":250000000,\"secondsLeft\":40,", (await command.RunAsync("status", "--json")).Out);
    }

    [Fact]
    public async Task A_safe_system_shows_no_catch_up_that_its_leader_still_reports()
    {
        Answer(With("orders/0@east", static one => one with { CatchUps = [new("orders/0@west", false, 3_200_000, 1, null)] }));
        var (_, output, _) = await command.RunAsync("status", "--wait", "safe");
        Assert.Contains("verdict: safe", output);
        Assert.DoesNotContain("catches up", output);
    }

    [Fact]
    public void A_keyspace_that_cannot_survive_a_datacenter_is_named_but_does_not_close_the_gate()
    {
        var facts = SampleFacts.Of(new("local", 1, [SampleFacts.East]) { Replicas = [3] });
        ReplicaStatus[] replicas = [.. facts.Replicas];
        Assert.Equal(
            "safe: all replicas run and have caught up. But one datacenter has half or more of the replicas of local, "
            + "which would stop without it",
            StatusVerdict.Of(facts.Ring, replicas, replicas).ToString());
    }

    private static IEnumerable<ReplicaStatus> With(string replica, Func<ReplicaStatus, ReplicaStatus> change) =>
        Healthy.Select(one => one.Replica == replica ? change(one) : one);

    private static string Reason(IEnumerable<ReplicaStatus> replicas) =>
        string.Join("; ", StatusVerdict.Of(Ring, [.. replicas], Healthy).Reasons);

    private void Answer(IEnumerable<ReplicaStatus> replicas)
    {
        command.Client.Replicas.Clear();
        command.Client.Replicas.AddRange(replicas);
    }

    /// <summary>Each pause is over as soon as it begins.</summary>
    private sealed class HurriedTime : FakeTimeProvider
    {
        public int Pauses { get; private set; }

        public Action? Paused { get; set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Pauses++;
            Paused?.Invoke();
            Advance(dueTime);
            return timer;
        }
    }
}

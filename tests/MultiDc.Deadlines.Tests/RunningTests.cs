using System.Diagnostics.Metrics;

namespace MultiDc.Deadlines.Tests;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class RunningTests(World world)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly Deadline Now = Deadline.After("expire", TimeSpan.Zero);

    private readonly TestGrain grain = new(world);

    [Fact]
    public async Task A_deadline_is_removed_when_its_handler_returns_and_not_before_its_time()
    {
        grain.Script.Handler = static (_, _) => Task.CompletedTask;
        await grain.WriteAsync("set", Deadline.After("soon", Hour), Deadline.After("later", 3 * Hour));
        await grain.DeactivateAsync();

        await world.AdvanceAsync(2 * Hour);
        Assert.Equal(["soon"], grain.Script.Runs);
        await world.AdvanceAsync(Hour);

        Assert.Equal(["soon", "later"], grain.Script.Runs);
        Assert.Equal("", await grain.ListKeysAsync());
    }

    [Fact]
    public async Task A_deadline_whose_write_had_no_answer_runs()
    {
        world.OnNextWrite(grain.StatePrefix, WriteFault.AnswerLost);

        await Assert.ThrowsAnyAsync<OrleansException>(() => grain.WriteAsync("set", Now));

        await grain.UntilSettledAsync();
        Assert.Equal("set expire", await grain.ReadAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_write_with_Done_happens_once_although_its_outcome_is_unknown(bool commits)
    {
        grain.Script.Handler = (states, due) =>
        {
            if (grain.Script.Runs.Count == 1)
            {
                world.OnNextWrite(grain.StatePrefix, commits ? WriteFault.AnswerLost : WriteFault.RequestLost);
            }

            return Script.AppendAsync(states, due);
        };

        await grain.WriteAsync("set", Now);

        await grain.UntilSettledAsync();
        await world.UntilAsync(() => world.Writes.Count(keys => keys is [var first, ..] && first == $"app/owners/{grain.Tag}") > 1);
        Assert.Equal("set expire", await grain.ReadAsync());
        Assert.Equal(commits ? 1 : 2, grain.Script.Runs.Count);
    }

    [Fact]
    public async Task A_handler_whose_plain_write_has_failed_runs_again_on_the_stored_state()
    {
        grain.Script.Handler = async (states, _) =>
        {
            if (grain.Script.Runs.Count == 1)
            {
                world.OnNextWrite(grain.StatePrefix, WriteFault.Reject(RejectionReason.StoreFull));
            }

            if (!states.Main.State.Contains("expired"))
            {
                states.Main.State.Add("expired");
                await states.Main.WriteStateAsync();
            }
        };

        await grain.WriteAsync("set", Now);

        await grain.UntilSettledAsync();
        Assert.Contains("expired", await world.Keyspace.GetStringAsync($"{grain.StatePrefix}main"));
    }

    [Fact]
    public async Task A_handler_can_set_its_deadline_again()
    {
        grain.Script.Handler = static (states, due) => states.Main.State.Count < 3
            ? states.Main.WriteStateAsync(() => states.Main.State.Add("again"), Now, due.Done())
            : Script.AppendAsync(states, due);

        await grain.WriteAsync("set", Now);

        await grain.UntilSettledAsync();
        Assert.Equal("set again again expire", await grain.ReadAsync());
    }

    [Fact]
    public async Task Done_is_refused_if_the_deadline_was_cancelled_while_its_handler_ran()
    {
        var interleaved = new TestGrain(world, "interleaved");
        var cancelled = new TaskCompletionSource();
        var refusal = new TaskCompletionSource<Exception?>();
        interleaved.Script.Handler = async (states, due) =>
        {
            await cancelled.Task;
            refusal.SetResult(await Record.ExceptionAsync(() => Script.AppendAsync(states, due)));
        };
        await interleaved.WriteAsync("set", Now);
        await world.UntilAsync(() => !interleaved.Script.Runs.IsEmpty);

        await interleaved.WriteAsync("cancelled", Deadline.Cancel("expire"));
        cancelled.SetResult();

        Assert.IsType<InvalidOperationException>(await refusal.Task);
        Assert.Equal("set cancelled", await interleaved.ReadAsync());
    }

    [Fact]
    public async Task A_handler_that_throws_is_retried_and_reported_while_other_grains_run()
    {
        using var readings = new MeterReadings(one => one.Name == "multidc.orleans.deadlines.overdue"
            && (one.Meter.Scope == world["eu"].GetService<IMeterFactory>()
                || one.Meter.Scope == world["us"].GetService<IMeterFactory>()));
        var other = new TestGrain(world, home: "eu");
        grain.Script.Handler = static (_, _) => throw new FormatException("not yet");
        await grain.WriteAsync("set", Deadline.After("expire", Hour));
        await other.WriteAsync("set", Deadline.After("expire", 2 * Hour));

        var stuck = await Assert.ThrowsAsync<TimeoutException>(
            () => TestDeadlines.AdvanceAsync([world["eu"], world["us"]], 2 * Hour, TimeSpan.Zero));
        await other.UntilSettledAsync();
        await world.UntilAsync(() => !grain.Script.Runs.IsEmpty && Overdue() >= Hour.TotalSeconds && world.Log.Has(6470));

        Assert.Contains("deadline 'expire'", stuck.Message);
        grain.Script.Handler = Script.AppendAsync;
        await world.AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Equal("set expire", await grain.ReadAsync());

        double Overdue()
        {
            readings.Clear();
            readings.Observe();
            return readings.All.Max(static one => one.Value);
        }
    }
}

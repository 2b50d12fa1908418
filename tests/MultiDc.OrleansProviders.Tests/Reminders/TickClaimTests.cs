using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>Silos 10 to 19 are one cluster, 20 to 29 another, and so on. Silo 19 is no longer in its membership table.</summary>
[Trait("Tier", "quick")]
public sealed class TickClaimTests : ProviderTests, IAsyncLifetime
{
    private readonly HurriedTime time = new();
    private readonly IServiceProvider services;
    private readonly IReminderTable table;
    private readonly ReminderEntry row = ReminderTableTests.Row(Ada);

    public TickClaimTests()
    {
        services = Silo(static silo => silo.UseMultiDcReminderService());
        table = services.GetRequiredService<IReminderTable>();
    }

    public async Task InitializeAsync() => row.ETag = await table.UpsertRow(row);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Of_all_silos_one_fires_each_due_time_however_late_their_timers_are()
    {
        for (var tick = 0; tick < 20; tick++)
        {
            var claims = Enumerable.Range(0, 6).Select(i => Task.Run(() => ClaimAsync(10 + (5 * i), tick, lateSeconds: 59.9 * i)));
            Assert.Single(await Task.WhenAll(claims), true);
        }

        Assert.False(await ClaimAsync(10, 18));
        Assert.True(await table.RemoveRow(Ada, "remind", row.ETag!));
    }

    [Fact]
    public async Task The_cluster_that_fired_last_goes_first_and_another_takes_over_when_it_is_silent()
    {
        Assert.True(await ClaimAsync(10, 0));
        Assert.True(await ClaimAsync(11, 1));
        Assert.Empty(time.Delays);

        time.Meanwhile = () => ClaimAsync(10, 2);
        Assert.False(await ClaimAsync(20, 2));
        time.Meanwhile = static () => Task.CompletedTask;
        Assert.True(await ClaimAsync(20, 3));
        Assert.True(await ClaimAsync(20, 4));
        Assert.Equal([TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(5)], time.Delays);
    }

    [Fact]
    public async Task A_takeover_waits_half_a_short_period()
    {
        row.Period = TimeSpan.FromSeconds(2);
        await table.UpsertRow(row);
        Assert.True(await ClaimAsync(10, 0) && await ClaimAsync(20, 1));
        Assert.Equal([TimeSpan.FromSeconds(1)], time.Delays);
    }

    [Fact]
    public async Task The_takeover_of_a_late_tick_ends_before_the_next_one_is_due()
    {
        Assert.True(await ClaimAsync(10, 0) && await ClaimAsync(20, 1, lateSeconds: row.Period.TotalSeconds - 2));
        Assert.Equal([TimeSpan.FromSeconds(1)], time.Delays);
    }

    [Theory]
    [InlineData("removed", false)]
    [InlineData("removed", true)]
    [InlineData("moved", false)]
    [InlineData("moved", true)]
    [InlineData("slowed", false)]
    public async Task A_reminder_that_another_cluster_has_changed_does_not_fire_as_it_was(string change, bool duringTheClaim)
    {
        var changed = ReminderTableTests.Row(Ada);
        (changed.StartAt, changed.Period) = change == "moved" ? (Noon.AddSeconds(1), row.Period) : (Noon, 2 * row.Period);
        Task ChangeAsync() => change == "removed" ? table.RemoveRow(Ada, "remind", row.ETag!) : table.UpsertRow(changed);
        if (duringTheClaim)
        {
            Faults.NextWrites(WriteFault.Custom(async send =>
            {
                await ChangeAsync();
                return await send();
            }));
        }
        else
        {
            await ChangeAsync();
        }

        Assert.False(await ClaimAsync(10, 0));
        Assert.Equal(change == "removed" ? 0 : 2, (await KeysAsync()).Length);
    }

    [Theory]
    [InlineData("answer lost")]
    [InlineData("request lost")]
    [InlineData("late")]
    [InlineData("overloaded")]
    public async Task A_claim_that_fails_once_still_fires_once(string fault)
    {
        Faults.NextWrites(fault switch
        {
            "answer lost" => WriteFault.AnswerLost,
            "request lost" => WriteFault.RequestLost,
            "late" => WriteFault.Late,
            _ => WriteFault.Reject(RejectionReason.Overloaded),
        });
        Assert.True(await ClaimAsync(10, 0));
        Assert.False(await ClaimAsync(10, 0));
    }

    [Fact]
    public async Task A_claim_without_an_answer_does_not_fire_if_another_has_won()
    {
        Faults.NextWrites(WriteFault.RequestLost);
        time.Meanwhile = () => ClaimAsync(20, 0);
        Assert.False(await ClaimAsync(10, 0));
    }

    [Fact]
    public async Task Without_MultiDc_it_gives_up_after_a_minute_and_at_once_if_waiting_cannot_help()
    {
        Faults.NextWrites(WriteFault.Reject(RejectionReason.AccessDenied));
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => ClaimAsync(10, 0));
        Assert.Empty(time.Delays);

        Faults.IsUnavailable = true;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => ClaimAsync(10, 0));
        Assert.Equal(60, time.Delays.Count);
    }

    [Fact]
    public async Task A_silo_that_stops_does_not_wait_for_its_turn()
    {
        await ClaimAsync(10, 0);
        using var stopping = new CancellationTokenSource();
        time.Meanwhile = stopping.CancelAsync;
        Assert.False(await ClaimAsync(20, 1, stopping: stopping.Token));
        Assert.True(await ClaimAsync(10, 1));
    }

    [Fact]
    public async Task A_host_that_begins_to_stop_still_fires_its_own_ticks() =>
        Assert.True(await ClaimAsync(10, 0, stopping: new(canceled: true)));

    [Fact]
    public async Task A_cluster_goes_before_others_also_when_it_has_forgotten_the_silo_that_fired_last()
    {
        Assert.True(await ClaimAsync(19, 0) && await ClaimAsync(10, 1));
        Assert.Equal([TimeSpan.FromSeconds(2.5)], time.Delays);
    }

    [Fact]
    public async Task A_clock_that_was_a_day_ahead_does_not_silence_the_reminder()
    {
        Assert.True(await ClaimAsync(11, 288) && await ClaimAsync(10, 0) && await ClaimAsync(10, 1));
        Assert.Contains("Correct the wrong clock", Assert.Single(Log.Of(6303)));
    }

    [Fact]
    public async Task A_silo_that_was_paused_does_not_take_later_claims_for_a_wrong_clock()
    {
        await ClaimAsync(10, 0);
        time.Meanwhile = async () =>
        {
            await ClaimAsync(10, 1);
            await ClaimAsync(10, 5);
            time.Advance(4 * row.Period);
        };
        Assert.False(await ClaimAsync(20, 1));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_silo_that_stops_fires_a_claim_without_an_answer_if_it_was_stored(bool isStored)
    {
        Faults.NextWrites(isStored ? WriteFault.AnswerLost : WriteFault.RequestLost);
        Assert.Equal(isStored, await ClaimAsync(10, 0, stopping: new(canceled: true)));
    }

    [Fact]
    public async Task A_reminder_fires_if_its_last_tick_was_deleted()
    {
        Assert.Equal(1, await Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix("default/ticks/")));
        Assert.True(await ClaimAsync(10, 0));
    }

    private Task<bool> ClaimAsync(int silo, int tick, double lateSeconds = 0, CancellationToken stopping = default)
    {
        var claims = new TickClaims(
            new(services, new MultiDcReminderTableOptions()), new MultiDcReminderTableOptions().TakeoverDelay, $"{silo / 10}",
            other => other.Endpoint.Port / 10 == Address(silo).Endpoint.Port / 10 && !other.Equals(Address(19)), time,
            services.GetRequiredService<ProviderMetrics>(), Log.Logger);
        var now = row.StartAt + (tick * row.Period) + TimeSpan.FromSeconds(lateSeconds);
        return claims.TryClaimAsync(Ada, "remind", new(row.StartAt, row.Period, now), Address(silo), stopping)
            .WaitAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
    }
}

using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using Orleans.Serialization;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>Silo 1 fires. Silo 2 is of another cluster, which has the same ClusterId.</summary>
[Trait("Tier", "quick")]
public sealed class TickDeliveryTests : ProviderTests, IAsyncLifetime
{
    private readonly HurriedTime time = new();
    private readonly IServiceProvider services;
    private readonly ReminderEntry row = ReminderTableTests.Row(Ada);
    private int attempts;

    public TickDeliveryTests() => services = Silo(static silo => silo.UseMultiDcReminderService());

    private IReminderTable Table => services.GetRequiredService<IReminderTable>();

    private OpenTicks Open => services.GetRequiredService<OpenTicks>();

    public async Task InitializeAsync() => row.ETag = await Table.UpsertRow(row);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_refused_tick_is_retried_until_it_runs()
    {
        Assert.Null(await FireAsync(0, Rejection(), new GlobalGrainUnavailableException(Ada, "no owner"), null));
        Assert.Equal(3, attempts);
        Assert.False(await ClaimAsync(2, 0));
    }

    [Theory]
    [InlineData("timeout")]
    [InlineData("silo died")]
    [InlineData("other grain")]
    [InlineData("nested in another silo")]
    public async Task A_tick_that_may_have_run_is_never_sent_again(string kind)
    {
        var serializer = services.GetRequiredService<Serializer>();
        var thrown = await Record.ExceptionAsync(static () => Task.FromException(Rejection()));
        var failure = kind switch
        {
            "timeout" => new TimeoutException(),
            "silo died" => new SiloUnavailableException(),
            "other grain" => new GlobalGrainUnavailableException(GrainId.Create("cart", "bob"), "no owner"),
            _ => serializer.Deserialize<Exception>(serializer.SerializeToArray(thrown)),
        };
        Assert.Same(failure, await FireAsync(0, failure));
        Assert.Equal(1, attempts);
        Assert.False(await ClaimAsync(2, 0));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public async Task A_cluster_that_cannot_deliver_frees_only_that_tick_and_goes_last(int next, int waits)
    {
        Assert.NotNull(await FireAsync(1, Rejection()));
        time.Delays.Clear();
        Assert.False(await ClaimAsync(next, 0));
        Assert.True(await ClaimAsync(next, 1));
        Assert.Equal(waits, time.Delays.Count);
    }

    [Fact]
    public async Task A_cluster_goes_last_after_two_exceptions_in_a_row()
    {
        for (var tick = 0; tick < 4; tick++)
        {
            await FireAsync(tick, [tick == 1 ? null : new InvalidOperationException()]);
        }

        Assert.False(await ClaimAsync(2, 3));
        Assert.True(await ClaimAsync(2, 4));
        Assert.Empty(time.Delays);
    }

    [Fact]
    public async Task A_cluster_with_a_slow_handler_keeps_the_reminder()
    {
        await FireAsync(0, new TimeoutException());
        await FireAsync(1, new TimeoutException());
        Assert.True(await ClaimAsync(1, 2));
        Assert.Empty(time.Delays);
    }

    [Fact]
    public async Task A_tick_is_missed_even_if_Orleans_has_skipped_the_first()
    {
        var key = new ApplicationKeys("default").LastTick(Ada, "remind");
        await Keyspace.BatchAsync([Do.PutBytes(key, StoredValue.OfJson(new LastTick(null, Address(1))))]);
        Assert.True(await ClaimsOf(1).IsMissedAsync(Ada, "remind", Tick(1), Noon));
    }

    [Fact]
    public async Task Retries_end_when_the_reminder_is_removed()
    {
        time.Meanwhile = () => Table.RemoveRow(Ada, "remind", row.ETag!);
        Assert.NotNull(await FireAsync(0, Rejection(), null));
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task A_silo_that_stops_leaves_a_refused_tick_to_its_successor()
    {
        await Open.StopAsync(CancellationToken.None);
        Assert.NotNull(await FireAsync(0, Rejection(), null));
        Assert.True(await ClaimsOf(1).IsMissedAsync(Ada, "remind", Tick(0), Noon));
    }

    [Fact]
    public async Task A_timer_and_a_catch_up_in_one_silo_do_not_share_a_claim()
    {
        Faults.NextWrites(WriteFault.RequestLost);
        time.Meanwhile = () => FireAsync(0, [null]);
        Assert.Null(await FireAsync(0, [null]));
        Assert.Equal(1, attempts);
    }

    [Fact]
    public async Task A_tick_that_the_former_provider_may_have_fired_is_not_missed() =>
        Assert.False(await ClaimsOf(1).IsMissedAsync(Ada, "remind", Tick(0), Noon));

    [Fact]
    public async Task A_claim_that_was_stored_during_an_outage_fires_afterwards_and_only_once()
    {
        var claims = ClaimsOf(1);
        Faults.NextWrites(WriteFault.AnswerLost);
        time.Meanwhile = () => Task.FromResult(Faults.IsUnavailable = true);
        await Assert.ThrowsAnyAsync<MultiDcException>(() => ClaimAsync(claims, 1, 0));

        Faults.IsUnavailable = false;
        Assert.True(await claims.IsMissedAsync(Ada, "remind", Tick(0), Noon));
        Assert.True(await ClaimAsync(claims, 1, 0));
        Assert.False(await claims.IsMissedAsync(Ada, "remind", Tick(0), Noon));
        Assert.False(await ClaimAsync(claims, 1, 0));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_claim_of_another_silo_is_read_again_because_that_silo_may_free_it(bool membershipChanges)
    {
        var observer = ClaimsOf(2);
        Assert.True(await ClaimAsync(1, 0));
        Assert.False(await ClaimAsync(observer, 2, 0));
        Assert.False(observer.Ledger.NeedsCheck(Ada, "remind", Noon));

        await ClaimsOf(1).ReportAsync(Ada, "remind", Tick(0), Address(1), TickFailure.Interrupted);
        if (membershipChanges)
        {
            observer.Ledger.NoteMembershipChange();
        }
        else
        {
            time.Advance(TimeSpan.FromMinutes(3));
        }

        Assert.True(observer.Ledger.NeedsCheck(Ada, "remind", Noon));
        Assert.True(await observer.IsMissedAsync(Ada, "remind", Tick(0), Noon));
    }

    [Fact]
    public async Task A_claim_that_has_lasted_is_final_until_its_reminder_is_no_longer_read()
    {
        var observer = ClaimsOf(2);
        Assert.True(await ClaimAsync(1, 0));
        for (var reads = 0; reads < 2; reads++)
        {
            Assert.True(observer.Ledger.NeedsCheck(Ada, "remind", Noon));
            Assert.False(await observer.IsMissedAsync(Ada, "remind", Tick(0), Noon));
            time.Advance(TimeSpan.FromMinutes(3));
        }

        for (var refresh = 0; refresh < 5; refresh++)
        {
            observer.Ledger.Sweep();
            Assert.False(observer.Ledger.NeedsCheck(Ada, "remind", Noon));
        }

        for (var refresh = 0; refresh < 3; refresh++)
        {
            observer.Ledger.Sweep();
        }

        Assert.True(observer.Ledger.NeedsCheck(Ada, "remind", Noon));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    internal static extern OrleansMessageRejectionException Rejection(string message = "No connection");

    private TickStatus Tick(int number) => new(row.StartAt, row.Period, row.StartAt + (number * row.Period));

    private TickClaims ClaimsOf(int silo) => new(
        new(services, new MultiDcReminderTableOptions()), TimeSpan.FromSeconds(5), "default", Address(silo).Equals, time,
        services.GetRequiredService<ProviderMetrics>(), Log.Logger);

    private Task<bool> ClaimAsync(int silo, int tick) => ClaimAsync(ClaimsOf(silo), silo, tick);

    private Task<bool> ClaimAsync(TickClaims claims, int silo, int tick) =>
        claims.TryClaimAsync(Ada, "remind", Tick(tick), Address(silo), CancellationToken.None);

    // The last outcome repeats. Null is a success.
    private async Task<Exception?> FireAsync(int tick, params Exception?[] outcomes)
    {
        var delivery = new TickDelivery(ClaimsOf(1), Open, time, services.GetRequiredService<ILogger<TickDelivery>>());
        return await Record.ExceptionAsync(() => delivery.FireAsync(Ada, "remind", Tick(tick), Address(1), SendAsync));

        Task SendAsync() =>
            outcomes[Math.Min(attempts++, outcomes.Length - 1)] is { } failure ? Task.FromException(failure) : Task.CompletedTask;
    }
}

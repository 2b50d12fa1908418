using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Formats;

/// <summary>The golden values of the records that say since when missed ticks are caught up.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class TickHorizonFormatTests : ProviderTests
{
    private readonly IServiceProvider services;

    public TickHorizonFormatTests() => services = Silo(static silo => silo.UseMultiDcReminderService());

    private TickHorizon Horizon => services.GetRequiredService<TickHorizon>();

    [Fact]
    public async Task The_horizon_names_its_own_key_and_stays()
    {
        Assert.Equal(Noon, await Horizon.ReadAsync(Noon.AddMinutes(2)));
        Assert.Equal(Noon, await Horizon.ReadAsync(Noon.AddDays(1)));
        var entry = (await Keyspace.GetEntryAsync("default/ticks"))!;
        Assert.Equal(
            $$"""1:{"since":"2026-01-31T12:00:00.1234567Z","createRevision":{{entry.CreateRevision.Value}},"version":2}""",
            entry.ValueText());
    }

    [Fact]
    public async Task A_silo_without_claims_ends_the_horizon()
    {
        await Horizon.ReadAsync(Noon.AddDays(-1));
        await Horizon.SuspendAsync();
        Assert.Equal("""1:{"since":null,"createRevision":0,"version":0}""", await Keyspace.GetStringAsync("default/ticks"));
        Assert.Equal(Noon, await Horizon.ReadAsync(Noon));
    }

    [Fact]
    public async Task A_horizon_from_a_clock_that_was_ahead_is_set_again()
    {
        await Horizon.ReadAsync(Noon.AddYears(1));
        Assert.Equal(Noon, await Horizon.ReadAsync(Noon));
    }

    [Fact]
    public void A_copied_reminder_says_since_when_it_is_claimed() => Assert.Equal(
        """1:{"due":null,"silo":null,"cluster":null,"since":"2026-01-31T12:00:00.1234567Z"}"""u8.ToArray(),
        StoredValue.OfJson(new LastTick(null, null) { Since = Noon }));
}

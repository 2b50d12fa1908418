using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>How many round trips between datacenters an application waits for, in simulated time.</summary>
[Trait("Tier", "quick")]
public sealed class ApplicationTripTests(ITestOutputHelper output)
{
    [Fact]
    public Task Global_grains_wait_only_for_claims_writes_and_remote_owners() => CheckAsync("grains",
        "First call to a new grain: 1",
        "Warm local call: 0",
        "State write: 1",
        "A silo's first call to an active remote grain: 1",
        "Warm remote call: 1",
        "First call to a stored grain: 1",
        "First call that writes: 2",
        "First call with a remote home: 2",
        "Second call with a remote home: 1",
        "First cached read of a remote grain: 1",
        "Repeated read of a remote grain: 0",
        "Repeated read after the first permit has ended: 0");

    [Fact]
    public Task Events_wait_only_for_claims_writes_and_the_first_read_of_an_outbox() => CheckAsync("streams",
        "Publish to handler, new stream and subscriber: 3",
        "Publish to handler, warm: 1",
        "Publish to handler, stored stream and subscriber: 3",
        "Outbox to handler, new producer: 4",
        "Outbox to handler, warm: 2");

    [Fact]
    public Task Only_transactions_over_several_shards_take_longer_far_from_the_leaders() => CheckAsync("store",
        "State write: 1/1",
        "State write, and a local read at its revision: 1/1",
        "Linearizable state read: 1/1",
        "Reminder registration: 1/1",
        "Listing a grain's reminders: 1/1",
        "State write during a reminder refresh: 1/1",
        "Key transaction, one shard: 1/1",
        "Key transaction, several shards: 2/3",
        "ASP.NET session, read: 1/1",
        "ASP.NET session, changed: 2/2",
        "ASP.NET session, unused: 1/1",
        "Lock release: 1/1",
        "Lock acquisition: 1/1");

    private async Task CheckAsync(string world, params string[] expected)
    {
        var printed = await new WorldProcess("trips", output).RunAsync(world);
        output.WriteLine(printed);
        Assert.Equal(expected, printed.ReplaceLineEndings("\n").Trim().Split('\n'));
    }
}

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
        "Second call with a remote home: 1");

    [Fact]
    public Task Events_wait_only_for_claims_writes_and_the_first_read_of_an_outbox() => CheckAsync("streams",
        "Publish to handler, new stream and subscriber: 3",
        "Publish to handler, warm: 1",
        "Publish to handler, stored stream and subscriber: 3",
        "Outbox to handler, new producer: 4",
        "Outbox to handler, warm: 2");

    private async Task CheckAsync(string world, params string[] expected)
    {
        var printed = await new WorldProcess("trips", output).RunAsync(world);
        output.WriteLine(printed);
        Assert.Equal(expected, printed.ReplaceLineEndings("\n").Trim().Split('\n'));
    }
}

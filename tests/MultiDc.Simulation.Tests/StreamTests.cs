using MultiDc.Seeding;
using MultiDc.Simulation.Streams;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's streams, over models of Orleans and the store.</summary>
[Trait("Tier", "quick")]
public sealed class StreamTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("streams", output);

    [Fact]
    public Task A_few_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First, 4);

    [Fact]
    [Trait("Tier", "cluster")]
    public Task More_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First + 4, 200);

    // Several rewinds in one commit raised an epoch above the revisions, and a recreated subscription received nothing.
    [Fact]
    public Task An_epoch_rises_at_most_once_in_a_commit() => world.SweepAsync(1798000301362, 1);

    [Theory]
    [InlineData(81270100652)]
    [InlineData(81270101104)]
    public Task An_absent_forwarder_can_wait_for_the_next_event_to_hear_of_its_loss(ulong seed) => world.SweepAsync(seed, 1);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Five_thousand_fresh_seeds_find_no_violation_and_reach_every_kind_of_event()
    {
        string[] events =
        [
            .. Enum.GetNames<StreamFault>(),
            "Acknowledged", "AppendedFromOutbox", "ClientExpired", "DeletedForAbsent", "DeliveryByFormerOwner", "LateCall",
            "LateWriteLanded", "LateWriteRefused", "LeftWithWork", "LossReported", "OutboxFull", "OutcomeUnknown", "Parked", "RefusedFull",
            "RefusedUnavailable", "ReplyBusy", "ReplyInterrupted", "ReplyNoHandler", "Restore", "Rewound", "SkippedByToken",
            "FairnessChecked", "NoProgress", "Progress", "FilterFailed", "LongAbsence",
        ];
        var counts = await world.SweepAsync(TestSeed.First, 5_000);
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
    }

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "77", "--verbose"];
        Assert.Equal(await world.RunAsync(run), await world.RunAsync(run));
    }
}

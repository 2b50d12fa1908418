using MultiDc.Raft.Paxos;

namespace MultiDc.Raft.Tests;

/// <summary>The claims in ballots. Other silos read them, so the bits of a round are frozen.</summary>
public sealed class BallotsTests
{
    private const long NowMs = 0x1A0_0000_0000;

    private readonly Ballots near = new(1);
    private readonly Ballots far = new(2);

    [Theory]
    [InlineData(0, 0x1A00_0000_0000_0000)]
    [InlineData(160, 0x1A00_0000_0A02_8000)]
    [InlineData(5000, 0x1A00_0000_3FFF_FC00)]
    public void A_round_keeps_its_bits(int claimMs, ulong round) => Assert.Equal(new(round, 2), far.Next(NowMs, claimMs, default));

    [Fact]
    public void A_quicker_rival_is_refused_and_pauses_until_the_claim_ends()
    {
        var claim = far.Next(NowMs, 160, default);
        Assert.True(near.Next(NowMs + 100, 4, default) < claim);
        Assert.Equal(60, near.YieldTo(claim.Next, NowMs + 100));
        Assert.Equal(0, near.YieldTo(claim.Next, NowMs + 200));
        Assert.True(near.Next(NowMs + 160, 4, default) > claim.Next);
    }

    [Fact]
    public void A_clock_that_is_ahead_is_followed_and_makes_no_claim_longer()
    {
        Assert.Equal(160, near.YieldTo(far.Next(NowMs + 60_000, 160, default), NowMs));
        Assert.Equal(far.Next(NowMs + 60_500, 4, default).Round, near.Next(NowMs + 500, 4, default).Round);
    }

    [Fact]
    public void A_ballot_beats_its_rival_even_if_the_clock_stands_still()
    {
        var claim = far.Next(NowMs, 160, default);
        Assert.True(near.Next(NowMs, 4, claim) > claim);
    }
}

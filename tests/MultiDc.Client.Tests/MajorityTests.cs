using MultiDc.Ring;

namespace MultiDc.Client.Tests;

public sealed class MajorityTests
{
    /// <summary>A member is its datacenter, then V for a voter, F for a former voter and W for a witness.</summary>
    [Theory]
    // Full replicas, or the acceptors of registers.
    [InlineData("", 3, 0, "", false)]
    [InlineData("aV", 1, 0, "", true)]
    [InlineData("aV", 3, 0, "", false)]
    [InlineData("aV bV", 3, 0, "", true)]
    [InlineData("aV bV", 4, 0, "", false)]
    [InlineData("aV aV bV", 5, 0, "", true)]
    // Learners and witnesses.
    [InlineData("aV b", 3, 0, "", false)]
    [InlineData("aV cVW", 3, 0, "", true)]
    [InlineData("a bVW cVW", 3, 0, "", false)]
    // Changing replicas.
    [InlineData("aVF bVF", 3, 3, "", true)]
    [InlineData("aVF dV", 3, 3, "", false)]
    [InlineData("aVF cF", 3, 3, "", false)]
    [InlineData("aVF cF dV", 3, 3, "", true)]
    [InlineData("aVF bVF", 3, 4, "", false)]
    // Cut links.
    [InlineData("aV bV", 3, 0, "ab ba", false)]
    [InlineData("aV bV cV", 3, 0, "ab ba ac ca", true)]
    [InlineData("aV bV cV", 5, 0, "ab ba", true)]
    [InlineData("aV bV cVW", 5, 0, "ab ba", false)]
    public void One_that_can_lead_must_reach_more_than_half(string present, int voters, int formerVoters, string cuts, bool expected)
    {
        var members = Words(present).Select(static one => new PresentMember(
            new(one[..1]), IsWitness: one.Contains('W'), IsVoter: one.Contains('V'), IsFormerVoter: one.Contains('F')));
        var pairs = Words(cuts).Select(static cut => (new DatacenterId(cut[..1]), new DatacenterId(cut[1..]))).ToHashSet();
        Assert.Equal(expected, Majority.Exists([.. members], voters, formerVoters, pairs));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("a", "a")]
    [InlineData("a b", "a")]
    [InlineData("a b c", null)]
    [InlineData("a b b c", "b")]
    [InlineData("a a b b c", null)]
    [InlineData("a b c c c", "c")]
    public void A_datacenter_with_half_of_the_replicas_is_vital(string replicas, string? expected) => Assert.Equal(
        expected, Majority.FindVitalDatacenter([.. Words(replicas).Select(static at => new ReplicaPlace(new(at)))])?.Value);

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}

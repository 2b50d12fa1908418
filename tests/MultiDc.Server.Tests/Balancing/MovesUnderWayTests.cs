using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Balancing;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class MovesUnderWayTests(SharedCluster shared)
{
    /// <summary>The console asks again and again. There can be thousands of homes.</summary>
    [Fact]
    public async Task The_homes_are_read_again_only_after_a_change()
    {
        var balancer = shared.Cluster.Silos[0].Services.GetRequiredService<Balancer>();
        var idle = await AskUntilItHoldsAsync(null);
        Assert.Empty(idle.Moves);
        await shared.Cluster.CreateKeyspaceAsync(new("moves", 1, default));
        Assert.NotSame(idle, await balancer.FindMovesAsync(idle));

        // The homes of the new keyspace are still being written.
        await AskUntilItHoldsAsync(idle);

        async Task<MovesUnderWay> AskUntilItHoldsAsync(MovesUnderWay? last) => (await shared.Cluster.WaitAsync(
            "an answer is given twice",
            async () =>
            {
                var before = last;
                last = await balancer.FindMovesAsync(before);
                return (Answer: last, IsSame: ReferenceEquals(before, last));
            },
            static given => given.IsSame,
            static given => $"{given.Answer}")).Answer;
    }
}

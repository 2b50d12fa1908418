using System.Text;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

public sealed class FollowerCommitsOptionTests
{
    private static readonly KeyspaceDescriptor Plain = new("k", 1, [new("east")]);
    private static readonly RingSnapshot Off = RingSnapshot.Empty.WithKeyspace(Plain);
    private static readonly RingSnapshot On = Off.WithChange("k", new() { FollowerCommits = true });

    [Fact]
    [Trait("Check", "true")]
    public void The_option_is_stored_only_when_on_and_raises_no_format()
    {
        const string Golden = """{"format":1,"version":2,"members":[],"keyspaces":["""
            + """{"name":"k","shardCount":1,"datacenters":["east"],"followerCommits":true}]}""";
        Assert.Equal(StoredRings.InCurrentFormat(Golden), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(On)));
        Assert.True(RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)).Keyspaces[0].HasFollowerCommits);
        var offAgain = On.WithChange("k", new() { FollowerCommits = false });
        Assert.DoesNotContain("followerCommits", Encoding.UTF8.GetString(RingSnapshotJson.Serialize(offAgain)));
    }

    [Fact]
    public void Other_changes_and_repeated_creations_keep_the_option()
    {
        var limited = On.WithChange("k", new() { MaxValueBytes = 5 });
        Assert.True(limited.Keyspaces[0].HasFollowerCommits);
        Assert.Same(limited, limited.WithKeyspace(Plain with { MaxValueBytes = 5 }));
        var refusal = Assert.Throws<ArgumentException>(static () => Off.WithKeyspace(Plain with { HasFollowerCommits = true }));
        Assert.Contains("exists without follower commits", refusal.Message);
    }

    [Fact]
    public void Registers_cannot_have_the_option() =>
        Assert.Contains("no follower commits", (Plain with { HasRegisters = true, HasFollowerCommits = true }).DescribeProblem());
}

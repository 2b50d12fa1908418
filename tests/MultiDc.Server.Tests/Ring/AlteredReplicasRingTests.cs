using System.Collections.Immutable;
using System.Text;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

public sealed class AlteredReplicasRingTests
{
    private static readonly DatacenterId Ber = new("ber");
    private static readonly DatacenterId Fra = new("fra");
    private static readonly DatacenterId Par = new("par");
    private static readonly RingSnapshot One = RingSnapshot.Empty.WithKeyspace(new("k", 1, [Fra]));

    [Fact]
    public void The_ring_lists_old_and_new_places_until_all_shards_have_changed()
    {
        var changing = Alter(One, (Ber, 2), (Fra, 0), (Par, 1));
        var keyspace = Assert.Single(changing.Keyspaces);
        Assert.Equal(["ber", "fra", "par", "ber#2"], Words(keyspace.Places));
        Assert.Equal(["ber", "par", "ber#2"], Words(keyspace.Changed.Places));
        Assert.Same(changing, Alter(changing, (Par, 1)));

        var changed = changing.WithChanged(keyspace);
        Assert.Equal(["ber", "par", "ber#2"], Words(Assert.Single(changed.Keyspaces).Places));
        Assert.False(changed.Keyspaces[0].IsChangingReplicas);
        Assert.Same(changed, changed.WithChanged(keyspace));
    }

    [Fact]
    public void A_keyspace_describes_itself_in_a_few_words()
    {
        Assert.Equal("k, 1 shard in fra", $"{One.Keyspaces[0]}");
        Assert.Equal("k, 1 shard in ber, fra, ber#2, becoming ber, ber#2", $"{Alter(One, (Ber, 2), (Fra, 0)).Keyspaces[0]}");
        Assert.Equal("n, 2 shards in all datacenters", $"{new KeyspaceDescriptor("n", 2, default)}");
    }

    [Fact]
    public void Who_is_not_named_keeps_its_replicas()
    {
        var three = RingSnapshot.Empty.WithKeyspace(new("k", 1, [Ber, Fra, Par]));
        Assert.Same(three, Alter(three, (Fra, 1)));
        Assert.Equal(["ber", "fra", "par", "fra#2"], Words(Alter(three, (Fra, 2)).Keyspaces[0].Changed.Places));
        Assert.Equal(["ber", "par"], Words(Alter(three, (Fra, 0)).Keyspaces[0].Changed.Places));
    }

    [Fact]
    public void A_change_can_be_taken_back_and_the_shards_that_have_changed_already_change_again()
    {
        var changing = Alter(One, (Ber, 1), (Par, 1));
        var back = Alter(changing, (Ber, 0), (Par, 0));
        Assert.True(
            back.Keyspaces[0].IsChangingReplicas, "violation: some shards may have three replicas, and clients would not find them");
        Assert.Equal(["ber", "fra", "par"], Words(back.Keyspaces[0].Places));
        Assert.Equal(["fra"], Words(back.Keyspaces[0].Changed.Places));
        Assert.Same(back, back.WithChanged(changing.Keyspaces[0]));
    }

    [Fact]
    public void Leaders_are_never_preferred_where_the_replicas_leave()
    {
        var leaving = Alter(RingSnapshot.Empty.WithKeyspace(new("k", 1, [Ber, Fra, Par])), (Par, 0));
        Assert.Contains(
            "which its replicas leave",
            Assert.Throws<ArgumentException>(() => leaving.WithChange("k", new() { PreferredLeaders = [Par] })).Message);
        var changed = leaving.WithChanged(leaving.Keyspaces[0]);
        Assert.Equal(changed, RingSnapshotJson.Deserialize(RingSnapshotJson.Serialize(changed)));
    }

    [Fact]
    public void A_change_is_never_taken_for_an_earlier_one_that_wanted_the_same()
    {
        var first = Alter(One, (Ber, 1));
        var again = Alter(Alter(first, (Ber, 0)), (Ber, 1));
        Assert.Equal(first.Keyspaces[0].ReplicasAfter.AsEnumerable(), again.Keyspaces[0].ReplicasAfter.AsEnumerable());
        Assert.Same(again, again.WithChanged(first.Keyspaces[0]));
    }

    [Fact]
    public void What_would_not_be_valid_is_refused()
    {
        Assert.Contains("would have no replicas", Refusal(One, (Fra, 0)));
        Assert.Contains("8 replicas in 'fra'; 1 to 7 are allowed", Refusal(One, (Fra, 8)));
        Assert.NotNull(Refusal(One, (Fra, -1)));
        var three = RingSnapshot.Empty.WithKeyspace(
            new("k", 1, [Ber, Fra, Par]) { Survives = SurvivalGoal.Datacenter, PreferredLeaders = [Par] });
        Assert.Contains("cannot survive the loss", Refusal(three, (Ber, 0)));
        var led = three.WithChange("k", new() { Survives = SurvivalGoal.Silo });
        Assert.Contains("its leaders cannot be in 'par'", Refusal(led, (Par, 0), (Ber, 2)));
        Assert.Throws<KeyNotFoundException>(() => One.WithReplicas("other", new Dictionary<DatacenterId, int>()));
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_ring_is_in_format_5_while_replicas_change_and_in_an_earlier_one_otherwise()
    {
        const string Golden = """{"format":5,"version":2,"members":[],"keyspaces":"""
            + """[{"name":"k","shardCount":1,"datacenters":["ber","fra"],"replicas":[3,1],"replicasAfter":[3,0],"replicasChange":2}]}""";
        var changing = Alter(One, (Ber, 3), (Fra, 0));
        Assert.Equal(StoredRings.InCurrentFormat(Golden), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(changing)));
        Assert.Equal(changing, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
    }

    [Theory]
    [InlineData(
        """{"format":4,"version":2,"members":[],"keyspaces":"""
        + """[{"name":"k","shardCount":1,"datacenters":["fra"],"replicasAfter":[1],"replicasChange":2}]}""")]
    [InlineData(
        """{"format":5,"version":2,"members":[],"keyspaces":"""
        + """[{"name":"k","shardCount":1,"datacenters":["fra"],"replicasAfter":[1,1],"replicasChange":2}]}""")]
    [InlineData(
        """{"format":5,"version":2,"members":[],"keyspaces":"""
        + """[{"name":"k","shardCount":1,"datacenters":["fra"],"replicasAfter":[2],"replicasChange":2}]}""")]
    public void What_no_version_writes_is_not_read(string text) =>
        Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(text)));

    private static RingSnapshot Alter(RingSnapshot ring, params (DatacenterId Datacenter, int Count)[] replicas) =>
        ring.WithReplicas("k", replicas.ToDictionary(static at => at.Datacenter, static at => at.Count));

    private static string Refusal(RingSnapshot ring, params (DatacenterId Datacenter, int Count)[] replicas) =>
        Assert.Throws<ArgumentException>(() => Alter(ring, replicas)).Message;

    private static string[] Words(ImmutableArray<ReplicaPlace> places) => [.. places.Select(static place => place.ToString())];
}

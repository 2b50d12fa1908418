using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Dropped keyspaces in the ring that can be restored: how they come back, and how their day ends.</summary>
public sealed class RestoredKeyspaceTests
{
    private const string Golden =
        """{"format":6,"version":3,"members":[],"keyspaces":[{"name":"b","shardCount":1,"datacenters":["ber"]}],"lastDrop":3,"dropped":["""
        + """{"keyspace":{"name":"a","shardCount":2,"datacenters":["ber"]},"droppedIn":3,"droppedAt":1000,"hoursLeft":24}]}""";

    private static readonly DatacenterId Ber = new("ber");
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddSeconds(1000.5);
    private static readonly RingSnapshot Before = RingSnapshot.Empty.WithKeyspace(new("a", 2, [Ber])).WithKeyspace(new("b", 1, [Ber]));
    private static readonly RingSnapshot Dropped = Before.WithDropped("a", null, Now);

    [Fact]
    public void A_dropped_keyspace_is_gone_for_users_kept_by_stores_and_comes_back_as_it_was()
    {
        Assert.False(Dropped.TryGetKeyspace("a", out _));
        Assert.Equal((true, true, false), (Dropped.HasDropped("a"), Dropped.IsKept("a"), Dropped.HasErased("a")));

        var restored = Dropped.WithRestored(Dropped.FindDropped("a", null));
        Assert.Equal(Before.Keyspaces.AsEnumerable(), restored.Keyspaces.AsEnumerable());
        Assert.Equal((false, false, false), (restored.HasDropped("a"), restored.IsKept("a"), restored.HasErased("a")));
        Assert.Equal(Dropped.Version.Value + 1, restored.Version.Value);

        var erased = Dropped.WithErased(Dropped.FindDropped("a", 3));
        Assert.Equal((true, false, true), (erased.HasDropped("a"), erased.IsKept("a"), erased.HasErased("a")));
        Assert.Equal(erased.Version, erased.LastDrop);
        Assert.Throws<KeyNotFoundException>(() => erased.FindDropped("a", null));
    }

    [Fact]
    public void The_name_is_free_meanwhile_and_several_with_one_name_are_told_apart()
    {
        var anew = Dropped.WithKeyspace(new("a", 1, [Ber]));
        Assert.Equal(["a~4", "b"], anew.Keyspaces.Select(static k => k.Group));
        var taken = Assert.Throws<ArgumentException>(() => anew.WithRestored(anew.FindDropped("a", null)));
        Assert.Contains("there is a new keyspace 'a'", taken.Message);

        var twice = anew.WithDropped("a", 4, Now);
        Assert.Contains("--drop: 3, 5", Assert.Throws<ArgumentException>(() => twice.FindDropped("a", null)).Message);
        Assert.Throws<KeyNotFoundException>(() => twice.FindDropped("a", 4));
        Assert.Equal(["a", "b"], twice.WithRestored(twice.FindDropped("a", 3)).Keyspaces.Select(static k => k.Group));
        Assert.Equal(["a~4", "b"], twice.WithRestored(twice.FindDropped("a", 5)).Keyspaces.Select(static k => k.Group));
        Assert.True(twice.WithErased(twice.FindDropped("a", 5)).IsKept("a"));
    }

    [Fact]
    public void Only_so_many_are_kept_and_the_next_drop_erases_the_oldest()
    {
        var ring = Enumerable.Range(0, DroppedKeyspace.MaxCount)
            .Aggregate(Before, static (ring, i) => ring.WithKeyspace(new($"k{i}", 1, [Ber])).WithDropped($"k{i}", null, Now));
        Assert.True(ring.IsKept("k0"));
        var after = ring.WithDropped("a", null, Now);
        Assert.Equal(
            ring.DroppedKeyspaces.Skip(1).Select(static one => one.Keyspace.Name).Append("a"),
            after.DroppedKeyspaces.Select(static one => one.Keyspace.Name));
        Assert.True(after.HasErased("k0"));
    }

    [Fact]
    public void The_ring_keeps_only_so_many_split_points_of_them()
    {
        var ring = Enumerable.Range(0, 4)
            .Aggregate(Before, static (ring, i) => ring.WithKeyspace(Large($"k{i}")).WithDropped($"k{i}", null, Now))
            .WithKeyspace(Large("more"));
        var after = ring.WithDropped("more", null, Now);
        Assert.Equal(["k1", "k2", "k3", "more"], after.DroppedKeyspaces.Select(static one => one.Keyspace.Name));

        static KeyspaceDescriptor Large(string name) =>
            KeyspaceDescriptor.OfRanges(name, Enumerable.Range(1, 64).Select(static i => Key(i, 1024)), [Ber]);

        static ReadOnlyMemory<byte> Key(int first, int length) => (byte[])[(byte)first, .. new byte[length - 1]];
    }

    [Fact]
    public void A_datacenter_with_their_data_stays()
    {
        var added = RingSnapshot.Empty.WithDatacenter(new(Ber, ["b1:30000"])).WithKeyspace(new("a", 1, [Ber])).WithDropped("a", null, Now);
        Assert.Contains("the dropped keyspace 'a'", Assert.Throws<ArgumentException>(() => added.WithoutDatacenter(Ber)).Message);
        Assert.Empty(added.WithErased(added.FindDropped("a", null)).WithoutDatacenter(Ber).AddedDatacenters);
    }

    [Fact]
    [Trait("Check", "true")]
    public void Dropped_keyspaces_are_stored_and_sent_and_format_6_is_read()
    {
        Assert.Equal(StoredRings.InCurrentFormat(Golden), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(Dropped)));
        Assert.Equal(Dropped, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
        Assert.NotEqual(Dropped, Dropped with { DroppedKeyspaces = [] });
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer<RingSnapshot>>();
        var received = serializer.Deserialize(serializer.SerializeToArray(Dropped));
        Assert.Equal((Dropped, true), (received, received!.KnowsDropped));
        Assert.False(serializer.Deserialize(serializer.SerializeToArray(Dropped with { KnowsDropped = false }))!.KnowsDropped);
    }

    [Fact]
    public void A_damaged_ring_is_replaced_by_one_that_knows_them()
    {
        var lacking = Dropped with { DroppedKeyspaces = [], KnowsDropped = false };
        Assert.Same(Dropped, RingMender.FindNewest([lacking, Dropped, Before, null]));

        // After a restart, all silos only remember it.
        var remembered = Dropped with { KnowsDropped = false };
        Assert.Same(remembered, RingMender.FindNewest([lacking, remembered]));
        Assert.Null(RingMender.FindNewest([null]));
    }

    [Fact]
    public void A_ring_that_may_not_know_all_of_them_erases_nothing_until_one_comes_that_does()
    {
        var erased = Before.WithoutKeyspace("a", null);
        var unsure = erased with { KnowsDropped = false };
        Assert.Equal((true, false), (unsure.HasDropped("a"), unsure.HasErased("a")));
        var policies = new RingView(Options.Create(new MultiDcOptions()));
        policies.Learn(unsure);
        Assert.False(policies.Ring.HasErased("a"));
        policies.Learn(erased);
        Assert.True(policies.Ring.HasErased("a"));
        policies.Learn(unsure);
        Assert.True(policies.Ring.HasErased("a"));
    }

    /// <summary>The ring was replaced by an earlier one, because nobody knew the last one any more.</summary>
    [Fact]
    public void A_keyspace_that_the_ring_has_lost_does_not_look_dropped()
    {
        var dropped = Before.WithoutKeyspace("b", null);
        var last = dropped.WithKeyspace(new("c", 1, [Ber]));
        var lacking = dropped with { Version = new(last.Version.Value + 1) };
        Assert.Equal((false, false), (lacking.HasDropped("c~4"), lacking.HasErased("c~4")));
        Assert.True(last.WithoutKeyspace("c", null).HasErased("c~4"));
    }

    [Theory]
    [InlineData("\"format\":6", "\"format\":5")]
    [InlineData("\"lastDrop\":3,", "")]
    [InlineData("\"lastDrop\":3", "\"lastDrop\":2")]
    [InlineData("\"droppedIn\":3,", "")]
    [InlineData("\"droppedAt\":1000", "\"droppedAt\":9000000000000")]
    [InlineData("\"hoursLeft\":24", "\"hoursLeft\":0")]
    [InlineData("\"name\":\"a\",", "")]
    [InlineData("\"dropped\":[{", "\"dropped\":[null,{")]
    public void What_no_version_writes_is_not_read(string text, string other)
    {
        Assert.Contains(text, Golden);
        Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden.Replace(text, other))));
    }

    /// <summary>Three datacenters count. Each sees the ring again and again, and one of them starts anew after each look.</summary>
    [Fact]
    public void A_day_has_24_hours_however_many_count_and_whatever_the_time_of_day_does()
    {
        var clock = new Clock();
        DropCountdown[] countdowns = [new(clock), new(clock), new(clock)];
        var (ring, minutes) = (Dropped, 0);
        for (; ring.IsKept("a"); minutes += 10)
        {
            foreach (var countdown in countdowns)
            {
                foreach (var due in countdown.FindDue(ring))
                {
                    ring = ring.WithHourPassed(due);
                    Assert.Same(ring, ring.WithHourPassed(due));
                }
            }

            countdowns[2] = new(clock);
            clock.Elapsed += TimeSpan.FromMinutes(10);
            clock.Now += TimeSpan.FromDays(minutes % 3 == 0 ? 400 : -399);
        }

        Assert.InRange(minutes, 24 * 60, 28 * 60);
        Assert.True(ring.HasErased("a"));
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public DateTimeOffset Now { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}

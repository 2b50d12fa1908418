using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>Systems as silos would report them. Unless something is lost, every replica runs, and dc1 leads.</summary>
internal sealed record Pictures
{
    public static readonly DateTimeOffset Noon = new(2030, 1, 2, 12, 0, 0, TimeSpan.Zero);

    private static readonly DatacenterId[] Three = [new("dc1"), new("dc2"), new("dc3")];

    public DatacenterId[] Datacenters { get; init; } = Three;

    public KeyspaceDescriptor[] Keyspaces { get; init; } = [new("orders", 2, [.. Three])];

    /// <summary>The datacenters that do not answer.</summary>
    public string[] Lost { get; init; } = [];

    /// <summary>The datacenters whose silo has a broken store.</summary>
    public string[] Broken { get; init; } = [];

    /// <summary>Datacenters that do not reach each other.</summary>
    public string[] Cut { get; init; } = [];

    /// <summary>Replicas that do not run.</summary>
    public string[] Stopped { get; init; } = [];

    /// <summary>The datacenter whose replicas are fetching their watch history.</summary>
    public string? Fetching { get; init; }

    /// <summary>Where the leaders are. Null: there are none.</summary>
    public string? Leader { get; init; } = "dc1";

    public DateTimeOffset At { get; init; } = Noon;

    /// <summary>How many reads and writes of about 1 ms each silo has answered.</summary>
    public long Answered { get; init; }

    /// <summary>What the leaders have committed. The followers have applied two entries less.</summary>
    public ulong Commit { get; init; } = 100;

    /// <summary>A verdict that all silos know.</summary>
    public Degradation? Slow { get; init; }

    public SiloDetails? Details { get; init; }

    public SystemPicture Take()
    {
        var ring = new KeyspaceDescriptor("multidc.ring", 1, [.. Datacenters]);
        return new(At, new RingSnapshot(new(1), [], [.. Keyspaces]), [.. Datacenters.Select(datacenter => new DatacenterPicture(
            datacenter,
            Lost.Contains(datacenter.Value) ? null : new(
                [SiloOf(datacenter, [.. Keyspaces.Prepend(ring).SelectMany(keyspace => ReplicasIn(datacenter, keyspace))])],
                [.. Datacenters.Where(other => other != datacenter).Select(other => new LinkState(
                    other, !Lost.Contains(other.Value) && !(Cut.Contains(other.Value) && Cut.Contains(datacenter.Value)),
                    Lost.Contains(other.Value) ? null : TimeSpan.FromMilliseconds(10), null))]),
            Lost.Contains(datacenter.Value) ? "its gateways refuse connections" : null))]);
    }

    private SiloReport SiloOf(DatacenterId datacenter, ImmutableArray<ReplicaReport> replicas)
    {
        var counts = new DurationCounts();
        counts.Add((int)Answered, TimeSpan.FromMilliseconds(1));
        return new($"{datacenter}-a", new(default, true, replicas), counts.Read(), counts.Read())
        {
            Problem = Broken.Contains(datacenter.Value) ? "the silo's store has failed" : null,
            Details = Details,
            Verdicts = Slow is null ? [] : [Slow],
            RefusesLeaders = Slow?.Datacenter == datacenter,
        };
    }

    private IEnumerable<ReplicaReport> ReplicasIn(DatacenterId datacenter, KeyspaceDescriptor keyspace)
    {
        var isWitness = !keyspace.Witnesses.IsDefault && keyspace.Witnesses.Contains(datacenter);
        for (var shard = 0; shard < keyspace.ShardCount; shard++)
        {
            foreach (var place in keyspace.Places.Where(place => place.Datacenter == datacenter))
            {
                if (!Stopped.Contains(ReplicaAddress.Of(keyspace.ShardAt(shard), place).ToString()))
                {
                    var leads = datacenter.Value == Leader && place.IsFirst;
                    yield return new(
                        keyspace.Group, shard, place.Ordinal,
                        GroupPart.Voter | (Leader is null ? 0 : GroupPart.HasLeader) | (
                            leads ? GroupPart.Leader : 0) | (isWitness ? GroupPart.Witness : 0)
                            | (datacenter.Value == Fetching ? GroupPart.FetchesHistory : 0),
                        7, Commit, leads ? Commit : Commit - 2, leads ? keyspace.Places.Length : 0, 0) { Bytes = leads ? 4096 : null };
                }
            }
        }
    }
}

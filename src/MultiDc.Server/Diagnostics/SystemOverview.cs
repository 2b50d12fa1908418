using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>The system as operators see it first. The console gets it as JSON, so names here are names there.</summary>
/// <param name="At">When the silos were asked.</param>
/// <param name="System">The system's name.</param>
/// <param name="SeenFrom">The datacenter of the silo that has asked.</param>
/// <param name="Survives">Whether every shard survives the loss of any one datacenter now.</param>
/// <param name="Reasons">Why not.</param>
/// <param name="Datacenters">The datacenters.</param>
/// <param name="Keyspaces">The keyspaces.</param>
/// <param name="Traffic">What the leaders of all datacenters answer.</param>
/// <param name="Moves">The replicas that move.</param>
/// <param name="Events">What has changed, latest first.</param>
internal sealed record SystemOverview(
    DateTimeOffset At, string System, string SeenFrom, bool Survives, ImmutableArray<string> Reasons,
    ImmutableArray<DatacenterOverview> Datacenters, ImmutableArray<KeyspaceOverview> Keyspaces, Traffic Traffic,
    ImmutableArray<MoveOverview> Moves, ImmutableArray<SystemEvent> Events)
{
    private const int MaxEvents = 50;
    private const int MaxMoves = 200;
    private const int MaxCatchUps = 200;
    private const int MaxConsoles = 50;

    /// <summary>The state of the worst shard. It is not safe while a link would not survive a restart.</summary>
    public ServiceState State { get; init; }

    /// <summary>True if the system has no reserve although nothing has failed, as with one datacenter.</summary>
    public bool IsAsBuilt { get; init; }

    /// <summary>The number of shards, with the ring's own one.</summary>
    public int Shards { get; init; }

    /// <summary>The number of shards that are down.</summary>
    public int UnavailableShards { get; init; }

    /// <summary>The replicas that are behind, with the most bytes first.</summary>
    public ImmutableArray<Grains.ReplicaCatchUp> CatchUps { get; init; } = [];

    /// <summary>The consoles of silos.</summary>
    public ImmutableArray<ConsoleLink> Consoles { get; init; } = [];

    /// <param name="system">The system's name.</param>
    /// <param name="self">This silo's datacenter.</param>
    /// <param name="before">The picture before.</param>
    /// <param name="now">The picture.</param>
    /// <param name="story">The history.</param>
    /// <param name="findLastHeard">Finds when a silent datacenter was last heard.</param>
    public static SystemOverview Of(
        string system, DatacenterId self, SystemPicture? before, SystemPicture now, HistoryStory story,
        Func<DatacenterId, long?> findLastHeard)
    {
        var verdict = SurvivalVerdict.Of(now);
        var hasLinksAtRisk = now.LinksAtRisk.Any();
        var time = before is null ? TimeSpan.Zero : now.At - before.At;
        return new(
            now.At, system, self.Value, verdict.Survives, verdict.Reasons,
            [.. now.Datacenters.Select(datacenter => DatacenterOverview.Of(datacenter, verdict, before, now, time) with
            {
                LastHeard = datacenter.Report is null ? findLastHeard(datacenter.Name) : null,
            })],
            [.. now.Ring.Keyspaces.Select(keyspace => new KeyspaceOverview(
                keyspace.Name, keyspace.ShardCount, [.. keyspace.Changed.Places.Select(static place => place.ToString())],
                keyspace.IsChangingReplicas))],
            Traffic.Between(before?.Silos ?? [], now.Silos, time),
            [.. now.Datacenters.SelectMany(MoveOverview.AllOf).Take(MaxMoves)],
            [.. story.ListEvents(MaxEvents).Select(static one => new SystemEvent(
                DateTimeOffset.FromUnixTimeMilliseconds(one.At), one.Text, one.IsLoss))])
        {
            State = hasLinksAtRisk && now.State == ServiceState.Safe ? ServiceState.NoReserve : now.State,
            IsAsBuilt = now.State == ServiceState.NoReserve && now.Table.IsWhole && now.Cuts.Count == 0 && !hasLinksAtRisk
                && now.Datacenters.All(static datacenter => datacenter.Report is not null),
            Shards = now.Shards.Count,
            UnavailableShards = now.Table.Down,
            CatchUps = [.. now.Table.CatchUps.Take(MaxCatchUps)],
            Consoles = [.. ConsoleLink.AllOf(now).Take(MaxConsoles)],
        };
    }
}

/// <summary>Something that has changed in the system.</summary>
/// <param name="At">When it happened.</param>
/// <param name="Text">What, in a sentence for operators.</param>
/// <param name="IsLoss">True if something was lost, false if it was a plain change or came back.</param>
internal sealed record SystemEvent(DateTimeOffset At, string Text, bool IsLoss);

/// <summary>The console of a silo.</summary>
/// <param name="Datacenter">The silo's datacenter.</param>
/// <param name="Silo">Its name.</param>
/// <param name="Url">The console's address.</param>
/// <param name="Answers">Whether the silo answers.</param>
internal sealed record ConsoleLink(string Datacenter, string Silo, string Url, bool Answers)
{
    /// <summary>The first one of each datacenter comes first, and so on.</summary>
    public static IEnumerable<ConsoleLink> AllOf(SystemPicture picture) => picture.Silos
        .Select(static at => new ConsoleLink(at.Datacenter.Value, at.Silo.Name, at.Silo.Details?.Console ?? "", true))
        .Concat(picture.LostSilos.Select(static silo =>
            new ConsoleLink(silo.Datacenter.Value, silo.Name, silo.Details?.Console ?? "", false)))
        .Where(static link => link.Url.Length > 0).GroupBy(static link => link.Datacenter).SelectMany(static links => links.Index())
        .OrderBy(static one => one.Index).Select(static one => one.Item);
}

/// <summary>A silo that does not answer.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Replicas">The number of replicas that last ran on it. Null if that is not known.</param>
internal sealed record LostSiloOverview(string Name, int? Replicas);

/// <summary>A datacenter.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Answers">Whether any of its silos answers.</param>
/// <param name="Trouble">Why none does.</param>
/// <param name="IsDispensable">Whether every shard goes on without it now.</param>
/// <param name="Leaders">The number of shards that it leads.</param>
/// <param name="Replicas">The number of replicas that run there.</param>
/// <param name="Behind">By how many log entries its replicas are behind their leaders, at most.</param>
/// <param name="Silos">Its silos that answer.</param>
/// <param name="Links">How it reaches the others.</param>
/// <param name="Traffic">What its leaders answer.</param>
internal sealed record DatacenterOverview(
    string Name, bool Answers, string? Trouble, bool IsDispensable, int Leaders, int Replicas, ulong Behind,
    ImmutableArray<SiloOverview> Silos, ImmutableArray<LinkOverview> Links, Traffic Traffic)
{
    /// <summary>When it was last heard, in Unix milliseconds. Null if it answers, or if that is not known.</summary>
    public long? LastHeard { get; init; }

    /// <summary>Its silos that do not answer.</summary>
    public ImmutableArray<LostSiloOverview> LostSilos { get; init; } = [];

    /// <summary>What to do about those.</summary>
    public ImmutableArray<string> Advice { get; init; } = [];

    /// <summary>Its silos that are degraded or recovering, whether or not they answer.</summary>
    public ImmutableArray<SlowSiloOverview> SlowSilos { get; init; } = [];

    public static DatacenterOverview Of(
        DatacenterPicture datacenter, SurvivalVerdict verdict, SystemPicture? before, SystemPicture now, TimeSpan time)
    {
        var (silos, leaving) = (datacenter.Report?.Silos ?? [], datacenter.Report?.Leaving ?? []);
        var lost = now.LostSilos.Where(silo => silo.Datacenter == datacenter.Name)
            .OrderBy(static silo => silo.Name, StringComparer.Ordinal);
        return new(
            datacenter.Name.Value, datacenter.Report is not null, datacenter.Trouble, verdict.Losable.Contains(datacenter.Name),
            now.Table.LeadersIn(datacenter.Name), silos.Sum(static silo => silo.Replicas.Length), now.Table.BehindIn(datacenter.Name),
            [.. silos.OrderBy(static silo => silo.Name, StringComparer.Ordinal).Select(silo => new SiloOverview(
                silo.Name, silo.Changes.Leaders, silo.Replicas.Length, silo.Problem, leaving.Contains(silo.Name)))],
            [.. (datacenter.Report?.Links ?? []).Select(static link => new LinkOverview(
                link.To.Value, link.IsUp, link.RoundTrip?.TotalMilliseconds, link.Trouble))],
            Traffic.Between((before?.Silos ?? []).Where(IsHere), now.Silos.Where(IsHere), time))
        {
            LostSilos = [.. lost.Select(static silo => new LostSiloOverview(silo.Name, silo.Replicas))],
            Advice = [.. OutageAdvice.For(datacenter, lost, now.State)],
            SlowSilos = [.. now.Verdicts.Where(slow => slow.Datacenter == datacenter.Name).Select(SlowSiloOverview.Of)],
        };

        bool IsHere((DatacenterId Datacenter, SiloReport Silo) silo) => silo.Datacenter == datacenter.Name;
    }
}

/// <summary>A silo.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Leaders">The number of shards that it leads.</param>
/// <param name="Replicas">The number of replicas that run on it.</param>
/// <param name="Problem">What is wrong with it.</param>
/// <param name="IsLeaving">Whether all replicas shall leave it.</param>
internal sealed record SiloOverview(string Name, int Leaders, int Replicas, string? Problem, bool IsLeaving);

/// <summary>The way from one datacenter to another.</summary>
/// <param name="To">The other one.</param>
/// <param name="IsUp">Whether it answers.</param>
/// <param name="RoundTrip">The round trip in milliseconds.</param>
/// <param name="Trouble">Why it does not answer.</param>
internal sealed record LinkOverview(string To, bool IsUp, double? RoundTrip, string? Trouble);

/// <summary>A keyspace.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Shards">The number of its shards.</param>
/// <param name="Places">Where each shard has replicas, or will have them.</param>
/// <param name="IsChanging">Whether its shards get other replicas now.</param>
internal sealed record KeyspaceOverview(string Name, int Shards, ImmutableArray<string> Places, bool IsChanging);

/// <summary>A replica that moves to another silo.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="From">The silo that it leaves.</param>
/// <param name="To">The silo that it moves to.</param>
/// <param name="Detail">How far the move is.</param>
/// <param name="Part">The part of the copy that has arrived, from 0 to 1. Null if that is not known.</param>
internal sealed record MoveOverview(string Replica, string? From, string? To, string Detail, double? Part)
{
    public static IEnumerable<MoveOverview> AllOf(DatacenterPicture datacenter) =>
        (datacenter.Report?.Moves ?? []).Select(static move => new MoveOverview(
            move.Replica, move.From, move.To, move.Detail,
            move is { CopiedBytes: { } copied, TotalBytes: > 0 and var total } ? Math.Min(1, copied / (double)total) : null));
}

/// <summary>A shard.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Leader">The datacenter of its leader. Null if it has none.</param>
/// <param name="Term">The leader's term, or the last known one.</param>
/// <param name="Commit">The leader's commit index, or the last known one.</param>
/// <param name="Survives">Whether it survives the loss of any one datacenter now.</param>
/// <param name="Replicas">Its replicas that answer.</param>
internal sealed record ShardOverview(
    string Name, string? Leader, ulong Term, ulong Commit, bool Survives, ImmutableArray<ReplicaOverview> Replicas)
{
    /// <summary>Whether it is a keyspace of registers, which needs no leader. Its replicas are the acceptors.</summary>
    public bool HasRegisters { get; init; }

    /// <summary>The commit index as text, because JavaScript rounds large numbers.</summary>
    public string CommitText => Commit.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether it does not serve, so that its numbers are the last known ones.</summary>
    public bool IsOld { get; init; }

    /// <summary>Its state.</summary>
    public ServiceState State { get; init; }

    /// <summary>Its replicas that do not answer.</summary>
    public IReadOnlyList<LostReplica> LostReplicas { get; init; } = [];

    /// <summary>The bytes of its keys and values. Null if they are not counted.</summary>
    public long? Bytes { get; init; }

    /// <summary>The log entries that it commits each second.</summary>
    public double WritesPerSecond { get; init; }

    public static ShardOverview Of(ShardPicture shard)
    {
        var (leader, condition) = (shard.Leader, shard.Condition);
        return new(
            shard.Name, leader?.Datacenter.Value, condition.Term, condition.Commit, condition.State == ServiceState.Safe,
            [.. shard.Members.Select(replica => new ReplicaOverview(
                replica.Datacenter.Value, replica.Silo, ReferenceEquals(replica, leader), replica.Is(GroupPart.Witness),
                shard.LagOf(replica)))])
        {
            HasRegisters = shard.HasRegisters,
            IsOld = !condition.Serves,
            State = condition.State,
            LostReplicas = condition.Lost,
            Bytes = condition.Bytes,
            WritesPerSecond = Math.Round(condition.WritesPerSecond, 2),
        };
    }
}

/// <summary>A replica of a shard.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Silo">Its silo.</param>
/// <param name="Leads">Whether it leads.</param>
/// <param name="IsWitness">Whether it votes and holds no data.</param>
/// <param name="Behind">By how many log entries it is behind the leader.</param>
internal sealed record ReplicaOverview(string Datacenter, string Silo, bool Leads, bool IsWitness, ulong Behind);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(SystemOverview))]
internal sealed partial class OverviewJson : JsonSerializerContext;

using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>An outage and what followed from it. The console gets it as JSON. Times are Unix milliseconds.</summary>
/// <param name="Title">What has happened.</param>
/// <param name="Datacenter">The datacenter that was silent.</param>
/// <param name="Silo">Its silo. Null: all.</param>
/// <param name="LastHeard">When anybody has last heard it.</param>
/// <param name="Elected">When the first shard that it led had another leader.</param>
/// <param name="FirstCommit">When the first of these leaders had committed an entry.</param>
/// <param name="Back">When anybody has heard it again, or it has left.</param>
/// <param name="CaughtUp">When its replicas had caught up.</param>
/// <param name="ShardsElected">The number of these shards.</param>
/// <param name="Cause">What the silent one has said afterwards, or else the last error.</param>
/// <param name="Timeline">The same as events, oldest first.</param>
internal sealed record SystemIncident(
    string Title, string Datacenter, string? Silo, long LastHeard, long? Elected, long? FirstCommit, long? Back, long? CaughtUp,
    int ShardsElected, string? Cause, ImmutableArray<HistoryEvent> Timeline)
{
    private const int OwnNotes = 4;

    // Without a majority, nobody is elected before the return.
    private const long LateElectionMs = 10_000;

    [JsonIgnore]
    public HistoryParty Party => new(Datacenter, Silo);

    /// <summary>True if it has not come back, and nobody waits for it.</summary>
    [JsonIgnore]
    public bool HasLeft { get; init; }

    /// <inheritdoc cref="Outage.CutFrom"/>
    [JsonIgnore]
    public string? CutFrom { get; init; }

    /// <summary>When each later outage began that <see cref="RecurringOutages"/> has merged into this one. Null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<long>? Recurrences { get; init; }

    /// <summary>True if a <see cref="Downtime"/> began with it.</summary>
    public bool StoppedService { get; init; }

    /// <param name="outage">The outage.</param>
    /// <param name="notes">All notes, oldest first.</param>
    /// <param name="told">Gets those that the timeline tells of.</param>
    /// <param name="mostShards">The most shards that the system has had.</param>
    public static SystemIncident Of(Outage outage, IReadOnlyList<ShelvedNote> notes, ISet<ShelvedNote> told, int mostShards)
    {
        var (party, from, back) = (outage.Party, outage.FromMs, outage.ToMs);
        var elections = FindElections(back);
        elections = elections.Length > 0 ? elections : FindElections(back + LateElectionMs);
        var own = notes.Where(one => one.Note.Kind is NoteKind.Stall or NoteKind.Start && outage.Covers(one.Note))
            .OrderByDescending(static one => one.Note.ToMs - one.Note.FromMs).Take(OwnNotes).ToArray();
        told.UnionWith(elections.Concat(own));

        // A shard may elect several times. Long notes do not name all their shards.
        var named = elections.SelectMany(static one => one.Note.ShardHashes ?? []).ToArray();
        var count = Math.Min(mostShards, elections.Sum(static one => one.Note.Count) - named.Length + named.Distinct().Count());
        var shards = HistoryEvent.CountShards(count);
        var elected = elections.Min(one => (long?)Math.Max(from, one.Note.FromMs));
        long? firstCommit = elections.Min(static one => one.Note.FirstCommitMs) is { } commit ? Math.Max(commit, elected!.Value) : null;
        var caughtUp = outage.HasLeft ? null : notes.Select(static one => one.Note)
            .FirstOrDefault(note => note.Kind == NoteKind.CaughtUp && note.Party == party && note.FromMs >= back)?.FromMs;
        var where = string.Join(", ", elections.Select(static one => one.Author.Datacenter).Distinct().Order(StringComparer.Ordinal));
        HistoryEvent?[] steps =
        [
            Step(from, HistoryEventKind.LastHeard, outage.CutFrom is null ? $"{party} was last heard" : $"{party} lost {outage.CutFrom}"),
            Step(elected, HistoryEventKind.Elected, $"{shards} that {party.Datacenter} led got a leader in {where}"),
            Step(firstCommit, HistoryEventKind.FirstCommit, "the first new leader has committed"),
            Step(back, HistoryEventKind.Back, outage.HasLeft ? $"{party} has left, and is not needed any more" : $"{party} answers again"),
            Step(caughtUp, HistoryEventKind.CaughtUp, $"the replicas of {party} have caught up"),
        ];
        var not = back is null ? "does not" : "did not";
        return new(
            outage.CutFrom is { } other ? $"{party.Datacenter} and {other} {(back is null ? "do not" : not)} reach each other"
                : $"{party} {not} answer",
            party.Datacenter, party.Silo, from, elected, firstCommit, back, caughtUp, count,
            own.FirstOrDefault(static one => one.Note.Kind == NoteKind.Stall) is { } stall && !own.Any(IsStart)
                ? HistoryEvent.Of(stall)!.Text : outage.LastError,
            [.. steps.Concat(own.Select(HistoryEvent.Of)).OfType<HistoryEvent>().OrderBy(static one => one.At)])
        {
            HasLeft = outage.HasLeft,
            CutFrom = outage.CutFrom,
        };

        static bool IsStart(ShelvedNote one) => one.Note.Kind == NoteKind.Start;

        ShelvedNote[] FindElections(long? untilMs) =>
        [
            .. notes.Where(one => one.Note.Kind == NoteKind.Elections && one.Note.Datacenter == party.Datacenter && one.Note.ToMs >= from
                && !(one.Note.FromMs > untilMs)),
        ];

        HistoryEvent? Step(long? at, HistoryEventKind kind, string text) =>
            at is null ? null : new(at.Value, kind, text, kind == HistoryEventKind.LastHeard, party.Datacenter);
    }

    /// <summary>True if all its replicas run again, follow the present leaders, and have what these had committed.</summary>
    public bool HasCaughtUp(SystemPicture picture)
    {
        var datacenter = new DatacenterId(Datacenter);

        // Under load a follower always lacks the latest entries. Then it must have those of the look before.
        var isLookBeforeRecent = picture.Table.BeforeAt?.ToUnixTimeMilliseconds() >= Back;
        return picture.At.ToUnixTimeMilliseconds() >= Back && picture.Ring.Version != default
            && picture.Silos.Any(at => at.Datacenter == datacenter && (Silo ?? at.Silo.Name) == at.Silo.Name)
            && picture.Shards.All(shard =>
                !shard.Condition.Lost.Any(lost => lost.Datacenter == datacenter.Value && (Silo is null || (lost.Silo ?? Silo) == Silo))
                && (shard.HasRegisters || shard.Replicas.All(replica =>
                    replica.Datacenter != datacenter || (Silo ?? replica.Silo) != replica.Silo || Follows(shard, replica))));

        bool Follows(ShardPicture shard, ReplicaPicture replica) =>
            replica.Is(GroupPart.HasLeader) && replica.Report.Term == shard.Leader?.Report.Term
            && (shard.LagOf(replica) == 0 || (isLookBeforeRecent && shard.Required > 0 && !shard.IsBehind(replica)));
    }
}

using System.Reflection;
using System.Text;
using MultiDc.Backup;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using static MultiDc.OrleansStreams.Tests.Formats.Examples;

namespace MultiDc.OrleansStreams.Tests.Formats;

/// <summary>A new kind of key fails this test until somebody has decided how a partial restore treats it.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class KeyKindTests
{
    private static readonly ApplicationKeys Application = new("shop");
    private static readonly StreamKeys Streams = new(Application);
    private static readonly IndexKeys Index = new(Application, "by-customer.1");
    private static readonly GrainId Grain = GrainId.Create("cart", "a/{b}");
    private static readonly string Tag = StreamKeys.TagOf(Orders);
    private static readonly string State = Application.State(Grain, "cart");
    private static readonly string Parts = ApplicationKeys.PartsOf(State, Id);

    // These return prefixes, or parts of keys.
    private static readonly string[] NoKeys =
    [
        "Unused", "PartsOf", "TagOf", "PartsOfUpload", "StatesOf", "CopyMarksOf", "RemindersAt", "RemindersOf", "Cluster", "OwnersOf",
        "SiloLock", "OutboxEntry", "SourceOf", "RecordsFrom", "ParkedOf", "MarksAt", "OutboxesOf", "ShortenedStatesOf", "SuffixOfState",
        "Id", "IdOf", "Prefix", "TextOf",
    ];

    private static readonly (string Member, string Key, OrleansKeyKind Kind)[] Decisions =
    [
        ("State", State, OrleansKeyKind.State),
        ("StatePart", ApplicationKeys.StatePart(Parts, 1), OrleansKeyKind.State),
        ("Reminder", Application.Reminder(Grain, "bill"), OrleansKeyKind.Reminder),
        ("Deadline", Application.Deadline(Grain, "expire"), OrleansKeyKind.Deadline),
        ("CopyMark", Application.CopyMark(Grain, "cart"), OrleansKeyKind.CopyMark),
        ("ReminderCopyMark", Application.ReminderCopyMark(Grain, "bill"), OrleansKeyKind.CopyMark),
        ("GlobalSettings", Application.GlobalSettings, OrleansKeyKind.OfProcess),
        ("ScanRequest", Streams.ScanRequest, OrleansKeyKind.Ordinary),
        ("KeyTypes", Application.KeyTypes, OrleansKeyKind.Owned),
        ("LastSearch", Application.LastSearch, OrleansKeyKind.OfProcess),
        ("OpenUpload", ApplicationKeys.OpenUpload(Parts), OrleansKeyKind.Owned),
        ("HolderOf", ApplicationKeys.HolderOf(State), OrleansKeyKind.OfProcess),
        ("UploadOf", Application.UploadOf(Parts), OrleansKeyKind.Owned),
        ("LastTick", Application.LastTick(Grain, "bill"), OrleansKeyKind.OfProcess),
        ("TickHorizon", Application.TickHorizon, OrleansKeyKind.OfProcess),
        ("MembershipTable", Application.MembershipTable("eu"), OrleansKeyKind.OfProcess),
        ("Heartbeat", Application.Heartbeat("eu", SiloAddress.Zero), OrleansKeyKind.OfProcess),
        ("Activation", Application.Activation("eu", Grain), OrleansKeyKind.OfProcess),
        ("Owner", Application.Owner(Grain), OrleansKeyKind.OfProcess),
        ("SiloStatus", Application.SiloStatus("lease"), OrleansKeyKind.OfProcess),
        ("Hold", $"{Application.AllHolds}1", OrleansKeyKind.OfProcess),
        ("DiscardedBy", $"{Application.DiscardedBy("1")}0", OrleansKeyKind.OfProcess),
        ("RunningSilo", Application.RunningSilo(Id), OrleansKeyKind.OfProcess),
        ("Consumer", Application.Consumer(new("cart", [])), OrleansKeyKind.Owned),
        ("Entry", Index.Entry(IndexValue.Of("ada")!, ApplicationKeys.TagOf(Grain)), OrleansKeyKind.Owned),
        ("Mark", Index.Mark(ApplicationKeys.TagOf(Grain)), OrleansKeyKind.Owned),
        ("Progress", Index.Progress(1), OrleansKeyKind.Owned),
        ("Worker", Index.Worker, OrleansKeyKind.OfProcess),
        ("Audit", Index.Audit, OrleansKeyKind.Owned),
        ("AuditOfBuild", Index.AuditOfBuild("0123456789ab"), OrleansKeyKind.Owned),
        ("Claim", Streams.Claim(Tag), OrleansKeyKind.OfProcess),
        ("Subscription", Streams.Subscription(Tag, Id), OrleansKeyKind.Subscription),
        ("Outbox", Streams.Outbox(Orders, ApplicationKeys.TagOf(Grain)) + "entry", OrleansKeyKind.OutboxEntry),
        ("Head", Streams.Head(Tag), OrleansKeyKind.Stream),
        ("Record", Streams.Record(Tag, new(new(1, 2), 3, 4)), OrleansKeyKind.Stream),
        ("Parked", Streams.Parked(Tag, Id, new(1, 2)), OrleansKeyKind.Stream),
        ("Mark", Streams.Mark(Orders, DueMinutes.Now), OrleansKeyKind.Stream),
    ];

    [Fact]
    public void Every_kind_of_key_has_a_rule_for_partial_restores()
    {
        var members = new[] { typeof(ApplicationKeys), typeof(StreamKeys), typeof(IndexKeys) }
            .SelectMany(static type => type.GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static))
            .Where(static method => method.ReturnType == typeof(string) && method.DeclaringType != typeof(object))
            .Select(static method => method.Name.Replace("get_", "", StringComparison.Ordinal))
            .Where(static name => !name.StartsWith("All", StringComparison.Ordinal));

        Assert.Empty(members.Except(NoKeys).Except(Decisions.Select(static one => one.Member)));
        Assert.All(Decisions, static one => Assert.Equal(one.Kind, Classify(one.Key).Kind));
    }

    [Fact]
    public void A_mark_that_a_shard_has_written_never_comes_back() =>
        Assert.Equal(OrleansKeyKind.Owned, OrleansKey.Of(Encoding.UTF8.GetBytes(Index.Mark(ApplicationKeys.TagOf(Grain))), []).Kind);

    [Fact]
    public void The_keys_of_a_grain_name_the_same_grain()
    {
        var own = Decisions.Where(static one =>
            one.Kind is OrleansKeyKind.State or OrleansKeyKind.Reminder or OrleansKeyKind.CopyMark or OrleansKeyKind.OutboxEntry);

        Assert.Equal(["cart/a%2F%7Bb%7D"], own.Select(static one => Classify(one.Key).Grain).Distinct());
    }

    private static OrleansKey Classify(string key) => OrleansKey.Of(Encoding.UTF8.GetBytes(key), "1:{}"u8);
}

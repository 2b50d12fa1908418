using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.Bulk;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.Replication;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Watching;

/// <summary>Pages of older changes, on their way from one history to another.</summary>
public sealed class OlderChangesTests
{
    private const int Fetch = 1;
    private const string RequestHex = "20E8C00121E8000FE0010210E0";
    private const string ReplyHex =
        "20E820E820E80003E021000321E820E80005E031013B24C946294D756C746944632E57617463684576656E745B5D000321E840036B21E8"
        + "40036B41030021E80003E021E80005E0010321E80001E0E0C101E0E0C101E0E00103E0011206E0";

    private static readonly WatchFilter All = WatchFilter.Prefix(default);
    private static readonly WatchFilter WithTransactions = All with { TellsTransactions = true };

    [Fact]
    public void Pages_of_any_size_restore_every_change_once_and_in_order()
    {
        for (var seed = 1; seed <= 200; seed++)
        {
            var random = new Random(seed);
            Change[] changes =
            [
                .. from revision in Enumerable.Range(1, 60)
                   from key in Enumerable.Range(0, random.Next(0, 5))
                   select Put((ulong)revision, $"k{key}", random.Next(0, 20) == 0 ? 5_000 : 10),
            ];
            var source = HistoryOf(changes, 60);
            var opened = (ulong)random.Next(1, 61);
            var target = Opened(opened);
            target.Add([.. changes.Where(change => change.Revision.Value > opened)], new(60));

            CopyAll(source, target, random.Next(1, 3_000));

            Assert.Equal(changes.Select(static change => $"{change.Revision}: {Writes.Text(change.Key)}"), Read(target, All, 0));
            Assert.Equal(changes.Sum(static change => (long)change.SizeBytes), target.Bytes);
        }
    }

    [Fact]
    public void A_replica_that_is_behind_answers_later_and_one_that_has_less_answers_that_it_has_nothing()
    {
        var source = Opened(5);
        source.Add([Put(6, "a")], new(7));
        Assert.Null(source.ReadOlder(new(8), 1_000, 1_000));
        Assert.Equal(OlderChanges.None, source.ReadOlder(new(5), 1_000, 1_000));
    }

    [Fact]
    public void A_page_is_ignored_after_an_eviction_after_a_snapshot_and_if_it_ends_elsewhere()
    {
        var page = HistoryOf([Put(2, "a")], 5).ReadOlder(new(5), 1_000, 1_000)!.Page!;
        var evicted = Opened(5, new() { MaxBytes = 10_000 });
        evicted.Add([Put(6, "b", 10_000), Put(7, "c")], new(7));
        var replaced = Opened(5);
        replaced.BeginAt(new(9), null, Fetch + 1);
        var later = Opened(6);

        Assert.All([evicted, replaced, later], history =>
        {
            var before = history.CompactedTo;
            history.Prepend(Fetch, page, new(5));
            Assert.Equal(before, history.CompactedTo);
        });
        Assert.Null(evicted.RunningFetch);
        replaced.EndFetch(Fetch);
        Assert.Equal(Fetch + 1, replaced.RunningFetch);
    }

    [Fact]
    public void A_fetch_ends_at_the_limit_of_its_replica()
    {
        var target = Opened(100, new() { MaxBytes = 5_000 });
        CopyAll(HistoryOf(Puts(100), 100), target, 2_000);
        Assert.InRange(target.Bytes, 4_500, 5_000);
        Assert.Null(target.RunningFetch);
        Assert.Equal(100 - (int)target.CompactedTo.Value, Read(target, All, target.CompactedTo.Value).Count());
    }

    [Fact]
    public void The_limit_of_the_silo_holds_and_a_large_history_leaves_room_for_a_small_one()
    {
        var budget = new HistoryBudget(20_000);
        var large = Opened(1_000, budget: budget);
        var small = Opened(20, budget: budget);
        CopyAll(HistoryOf(Puts(1_000), 1_000), large, 2_000);
        Assert.InRange(budget.TotalBytes, 15_000, 20_000);
        CopyAll(HistoryOf(Puts(20), 20), small, 2_000);
        Assert.InRange(budget.TotalBytes, 10_000, 20_000);
        Assert.Equal(20, Read(small, All, 0).Count());
    }

    [Fact]
    public void Fetched_changes_report_their_transactions_but_not_which_deletes_were_requested()
    {
        var part = new TransactionPart(0, 1, 2, 1, 3);
        List<Change> changes = [Put(2, "a"), new(new(3), Writes.Bytes("a"), null, default, 0, new(2)) { IsRequestedDelete = true }];
        Change.Note(changes, new(3), part);
        Change.Note(changes, new(4), part with { Number = 9 });
        var source = new ChangeHistory();
        source.Add(changes, new(6), [new(new(5), Writes.Bytes("absent"), null, default, 0, null) { IsRequestedDelete = true }]);
        var target = Opened(6);
        var deletes = All with { OnlyDeletes = true };
        Assert.True(target.Read(WithTransactions, default, 1_000).MayBeFetched);
        Assert.False(target.Read(deletes, default, 1_000).MayBeFetched);

        CopyAll(source, target, 1);

        Assert.Equal(["2: a", "3: a"], Read(target, All, 0));
        Assert.Equal(
            [null, part, part with { Number = 9 }],
            target.Read(WithTransactions, default, 10_000).Revisions.Select(static revision => revision.Transaction));
        Assert.Equal(new Revision(6), target.Read(deletes, default, 10_000).CompactedTo);
    }

    [Fact]
    public void Transactions_stay_unknown_before_a_page_that_does_not_report_them()
    {
        var target = Opened(6);
        target.Prepend(Fetch, new(new(4), []), new(6));
        target.Prepend(Fetch, new(new(2), []) { TellsTransactions = true }, new(4));
        Assert.Equal(new Revision(2), target.CompactedTo);
        Assert.True(target.Read(WithTransactions, new(2), 1_000) is { CompactedTo.Value: 6, MayBeFetched: false });
    }

    [Theory]
    [InlineData(512, false)]
    [InlineData(256 * 1024, true)]
    public void A_large_page_is_bulk_data_even_after_small_ones(int maxBytes, bool isBulk)
    {
        var limit = BulkLimits.LightBytes(TimeSpan.FromMilliseconds(50));
        var traffic = new CallTraffic();
        traffic.End(traffic.Begin(LoadOf(512), limit), CallLoad.BytesOfReply(OlderChanges.None));
        Assert.Equal(isBulk, traffic.Begin(LoadOf(maxBytes), limit).IsBulk);

        static CallLoad LoadOf(int bytes) => CallLoad.Of([new OlderChangesRequest(null!, default, bytes), default(SiloCredential)])!.Value;
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_request_and_its_answer_keep_their_bytes()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var request = serializer.SerializeToArray(new OlderChangesRequest(null!, new(7), 512));
        var reply = serializer.SerializeToArray(HistoryOf(Puts(2), 2).ReadOlder(new(2), 300, 300));
        Assert.Equal(RequestHex, Convert.ToHexString(request));
        Assert.Equal(ReplyHex, Convert.ToHexString(reply));
    }

    private static void CopyAll(ChangeHistory source, ChangeHistory target, int pageBytes)
    {
        var maxBytes = pageBytes;
        for (var pages = 0; maxBytes > 0 && target.RunningFetch is not null; pages++)
        {
            Assert.True(pages < 1_000, "the pages make no progress");
            var last = target.CompactedTo;
            var answer = source.ReadOlder(last, maxBytes, pageBytes)!;
            Assert.InRange(answer.Page!.CountBytes(), 0, maxBytes);
            target.Prepend(Fetch, answer.Page, last);
            maxBytes = answer.NextBytes;
        }
    }

    private static IEnumerable<string> Read(ChangeHistory history, WatchFilter filter, ulong after) =>
        from revision in history.Read(filter, new(after), int.MaxValue).Revisions
        from change in revision.Events
        select $"{revision.Revision}: {Writes.Text(change.Key)}";

    private static ChangeHistory Opened(ulong applied, ChangeHistoryOptions? options = null, HistoryBudget? budget = null)
    {
        var history = new ChangeHistory(options, budget);
        history.BeginAt(new(applied), null, Fetch);
        return history;
    }

    private static ChangeHistory HistoryOf(Change[] changes, ulong applied)
    {
        var history = new ChangeHistory();
        history.Add(changes, new(applied));
        return history;
    }

    private static Change[] Puts(int count) => [.. Enumerable.Range(1, count).Select(static revision => Put((ulong)revision, "k"))];

    private static Change Put(ulong revision, string key, int bytes = 1) =>
        new(new(revision), Writes.Bytes(key), new byte[bytes], new(1), 1, null);
}

using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

[Trait("Tier", "quick")]
public sealed class ReminderTableTests : ProviderTests
{
    private readonly IReminderTable table;

    public ReminderTableTests() => table = TableOf("shop");

    [Fact]
    public async Task It_starts_without_MultiDc_twice_and_again_after_a_stop()
    {
        Faults.IsUnavailable = true;
        await table.StartAsync();
        await table.StartAsync();
        await table.StopAsync();
        await table.StartAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => table.StartAsync(new CancellationToken(canceled: true)));
        Faults.IsUnavailable = false;
        Assert.NotNull(await table.UpsertRow(Row(Ada)));
    }

    [Fact]
    public async Task It_works_without_a_silo()
    {
        await using var services = Store.AddTo(new ServiceCollection()).UseMultiDcReminderService().BuildServiceProvider();
        await services.GetRequiredService<IReminderTable>().UpsertRow(Row(Ada));
        Assert.Equal(2, (await KeysAsync()).Length);
    }

    [Fact]
    public async Task An_upsert_overwrites_whatever_its_ETag_and_keeps_the_times_exactly()
    {
        var first = await table.UpsertRow(Row(Ada));
        var moved = Row(Ada);
        (moved.StartAt, moved.Period, moved.ETag) = (DateTime.SpecifyKind(Noon.AddYears(50), default), new(999_999_999_999_999), "1");
        var second = await table.UpsertRow(moved);

        var read = Assert.Single((await table.ReadRows(0, 0)).Reminders);
        Assert.Equal((Ada, "remind", moved.StartAt, moved.Period), (read.GrainId, read.ReminderName, read.StartAt, read.Period));
        Assert.Equal((DateTimeKind.Utc, second), (read.StartAt.Kind, read.ETag));
        Assert.NotEqual(first, second);
        await table.UpsertRow(Row(Ada));
        Assert.Equal(Noon, (await table.ReadRow(Ada, "remind"))!.StartAt);
    }

    [Fact]
    public async Task A_registration_is_one_write_and_the_listing_of_a_grain_is_one_scan()
    {
        var requests = new List<string>();
        Faults.OnWrite = (_, _) =>
        {
            requests.Add("write");
            return null;
        };
        Faults.OnRead = (_, _) =>
        {
            requests.Add("read");
            return null;
        };

        await table.UpsertRow(Row(Ada));
        Assert.Single((await table.ReadRows(Ada)).Reminders);

        Assert.Equal(["write", "read"], requests);
    }

    [Fact]
    public async Task Parallel_upserts_get_different_ETags()
    {
        var etags = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(() => table.UpsertRow(Row(Ada)))));
        Assert.Equal(20, etags.Distinct().Count());
        Assert.Equal(etags.Max(StringComparer.Ordinal), (await table.ReadRow(Ada, "remind"))!.ETag);
    }

    [Fact]
    public async Task Grain_and_name_identify_a_row_with_any_text()
    {
        string[] texts = ["a", "A", "a/", "a/b", "{a}", "}{", "%2F", "#?\\\"\0\n 🎈", new('ж', 5000), new string('ж', 5000) + "x"];
        GrainId[] grains = [.. texts.Select(static key => GrainId.Create("cart", key)), GrainId.Create(Ada.Type, new IdSpan([0xFF]))];
        await Task.WhenAll(from grain in grains from name in texts select table.UpsertRow(Row(grain, name)));
        foreach (var grain in grains)
        {
            var rows = (await table.ReadRows(grain)).Reminders;
            Assert.All(rows, row => Assert.Equal(grain, row.GrainId));
            Assert.Equal(texts.Order(StringComparer.Ordinal), rows.Select(static row => row.ReminderName).Order(StringComparer.Ordinal));
            Assert.Equal(texts[^1], (await table.ReadRow(grain, texts[^1]))!.ReminderName);
        }

        Assert.Null(await table.ReadRow(grains[0], "other"));
        Assert.Empty((await table.ReadRows(Ada)).Reminders);
    }

    [Fact]
    public async Task Only_the_current_ETag_removes_once_and_leaves_nothing()
    {
        var (stale, current) = ((await table.UpsertRow(Row(Ada)))!, (await table.UpsertRow(Row(Ada)))!);
        string[] wrong = [stale, "", "0", "*"];
        Assert.DoesNotContain(true, await Task.WhenAll(wrong.Select(etag => table.RemoveRow(Ada, "remind", etag))));
        Assert.False(await table.RemoveRow(Ada, "other", current));
        Assert.True(await table.RemoveRow(Ada, "remind", current));
        Assert.DoesNotContain(true, await Task.WhenAll(wrong.Append(current).Select(etag => table.RemoveRow(Ada, "remind", etag))));
        Assert.Null(await table.ReadRow(Ada, "remind"));
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Ranges_have_exactly_their_rows_over_several_pages()
    {
        Assert.IsAssignableFrom<Applied>(await Store.Client.CreateKeyspaceAsync("one-shard", 1));
        var paged = Silo(static silo => silo.UseMultiDcReminderService(static options => options.Keyspace = "one-shard"))
            .GetRequiredService<IReminderTable>();
        var grains = Enumerable.Range(0, 600).Select(static number => GrainId.Create("cart", $"{number}")).ToArray();
        await Parallel.ForEachAsync(grains, async (grain, stop) => await paged.UpsertRow(Row(grain), stop));

        var hashes = grains.Select(static grain => grain.GetUniformHashCode()).Order().ToArray();
        uint[] borders = [0, hashes[0], hashes[300] - 1, hashes[300], 1u << 31, hashes[^1], uint.MaxValue];
        foreach (var (begin, end) in from begin in borders from end in borders select (begin, end))
        {
            var expected = hashes.Where(hash => begin < end ? hash > begin && hash <= end : hash > begin || hash <= end);
            var rows = (await paged.ReadRows(begin, end)).Reminders;
            Assert.Equal(expected, rows.Select(static row => row.GrainId.GetUniformHashCode()).Order());
        }
    }

    [Fact]
    public async Task A_read_that_fails_halfway_throws_and_is_never_short()
    {
        await table.UpsertRow(Row(Ada));
        var reads = 0;
        Faults.OnRead = (_, _) => ++reads == 2 ? RejectionReason.Unavailable : null;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => table.ReadRows(0, 0));
    }

    [Fact]
    public async Task Writes_without_an_answer_throw_and_can_be_repeated()
    {
        Faults.NextWrites(WriteFault.AnswerLost, WriteFault.None, WriteFault.AnswerLost);
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => table.UpsertRow(Row(Ada)));
        var etag = (await table.UpsertRow(Row(Ada)))!;
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => table.RemoveRow(Ada, "remind", etag));
        Assert.False(await table.RemoveRow(Ada, "remind", etag));
    }

    [Fact]
    public async Task Applications_are_apart_also_when_one_is_cleared()
    {
        var other = TableOf("shop2");
        await table.UpsertRow(Row(Ada));
        await other.UpsertRow(Row(Ada, "other"));
        Assert.Equal("remind", Assert.Single((await table.ReadRows(0, 0)).Reminders).ReminderName);
        await table.TestOnlyClearTable();
        Assert.All(await KeysAsync(), static key => Assert.StartsWith("shop2/", key));
        Assert.Single((await other.ReadRows(0, 0)).Reminders);
    }

    internal static ReminderEntry Row(GrainId grain, string name = "remind") =>
        new() { GrainId = grain, ReminderName = name, StartAt = Noon, Period = TimeSpan.FromMinutes(5) };

    private IReminderTable TableOf(string application) =>
        Silo(silo => silo.UseMultiDcReminderService(options => options.Application = application)).GetRequiredService<IReminderTable>();
}

using CsCheck;
using MultiDc.Backup;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.GrainStorage;

[Trait("Tier", "quick")]
public sealed class LargeStateTests : ProviderTests
{
    private const string Key = "shop/state/{cart/ada}/state";

    // The writes for two parts: open, list, part, part, commit, and two that end the listing.
    private const int Commit = 4;
    private const int Steps = 7;

    private static readonly string Old = new('o', 1_100_000);
    private static readonly string New = new('n', 1_100_000);

    private IGrainStorage storage = null!;
    private StateUploads uploads = null!;
    private OrphanedParts orphans = null!;
    private MultiDcKeyspace space = null!;

    public LargeStateTests() => Use("default");

    [Fact]
    public async Task The_largest_small_state_is_one_read_and_one_write_of_one_key()
    {
        var (reads, writes) = (0, new List<WriteOperation>());
        Faults.OnRead = (_, _) => ++reads > 1 ? RejectionReason.Overloaded : null;
        Faults.OnWrite = (_, write) =>
        {
            writes.Add(write);
            return null;
        };
        var state = await storage.SetAsync(Ada, new('x', 1_048_574 - 11));
        Assert.True(reads == 1 && writes is [BatchOperation { If.Length: 1, Then.Length: 1, Else.Length: 0 }]);
        Assert.Equal((await space.GetEntryAsync(Key))!.ModifyRevision.ToString(), state.ETag);
    }

    [Fact]
    public async Task A_state_grows_shrinks_and_is_cleared_with_one_ETag_and_no_key_too_many()
    {
        var state = await storage.ReadAsync(Ada);
        foreach (var (bytes, keys) in new[] { (1_048_575, 2), (2_097_153, 4), (2_097_152, 3), (20, 1), (1_048_577, 3) })
        {
            state.State!.Item = new('x', bytes - 11);
            await storage.WriteStateAsync("state", Ada, state);
            var read = await storage.ReadAsync(Ada);
            Assert.Equal((state.ETag, state.State.Item, keys), (read.ETag, read.State!.Item, (await KeysAsync()).Length));
        }

        await storage.ClearStateAsync("state", Ada, state);
        Assert.Empty(await KeysAsync());
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_writer_that_is_lost_at_any_step_leaves_a_whole_state_and_no_parts(bool isRanged, bool existed)
    {
        if (isRanged)
        {
            var ranges = KeyspaceDescriptor.OfRanges("ranged", ["shop/state/{cart/a"u8.ToArray(), "shop/state/{cart/b"u8.ToArray()]);
            Assert.IsAssignableFrom<Applied>(await Store.Client.CreateKeyspaceAsync(ranges));
            Use("ranged");
        }

        for (var step = 0; step < Steps; step++)
        {
            var before = existed ? (await storage.SetAsync(Ada, Old)).State!.Item : null;
            var (_, late, _) = await StopAtAsync(step, () => storage.SetAsync(Ada, New));
            var expected = step > Commit ? New : before;
            Assert.Equal(expected, await storage.ItemAsync(Ada));
            await SweepTwiceAsync();
            await late();
            await SweepTwiceAsync();
            Assert.Equal(expected, await storage.ItemAsync(Ada));
            await storage.ClearStateAsync("state", Ada, await storage.ReadAsync(Ada));

            // The first step leaves a key with a time to live, and no parts.
            Assert.InRange(await space.CountAsync(""), 0, 1);
            Assert.All(await space.ScanAsync("").ToArrayAsync(), static entry => Assert.EndsWith("/open", entry.KeyText()));
        }
    }

    [Fact]
    public async Task The_next_large_write_deletes_the_parts_of_a_rival_at_any_step()
    {
        for (var step = 0; step <= Commit; step++)
        {
            var (loser, _, resume) = await StopAtAsync(step, () => storage.SetAsync(Ada, Old));
            await storage.SetAsync(Ada, New);
            Assert.Equal(step == 1 ? 4 : 3, (await KeysAsync()).Length);
            resume();
            await Assert.ThrowsAsync<InconsistentStateException>(() => loser);
            Assert.Equal((New, 3), (await storage.ItemAsync(Ada), (await KeysAsync()).Length));
        }
    }

    [Theory]
    [InlineData(2, false, typeof(MultiDcRejectedException))]
    [InlineData(3, true, typeof(MultiDcRejectedException))]
    [InlineData(Commit, false, typeof(InconsistentStateException))]
    [InlineData(Commit, true, typeof(InconsistentStateException))]
    [InlineData(Commit + 1, true, null)]
    public async Task A_writer_that_gets_no_answer_deletes_its_parts_unless_they_are_the_state(int step, bool hasHappened, Type? thrown)
    {
        Faults.NextWrites([.. Enumerable.Repeat(WriteFault.None, step), hasHappened ? WriteFault.AnswerLost : WriteFault.Late]);
        Assert.Equal(thrown, (await Record.ExceptionAsync(() => storage.SetAsync(Ada, New)))?.GetType());
        var isStored = hasHappened && step >= Commit;
        Assert.Equal((isStored ? New : null, isStored ? 3L : 0), (await storage.ItemAsync(Ada), await space.CountAsync(Key)));
    }

    [Fact]
    public async Task Sweeps_spare_a_writer_that_goes_on()
    {
        var sweeping = false;
        Faults.OnWrite = (_, _) => sweeping ? null : WriteFault.Custom(async send =>
        {
            sweeping = true;
            await uploads.SweepAsync(default);
            sweeping = false;
            return await send();
        });
        await storage.SetAsync(Ada, New);
        Assert.Equal(New, await storage.ItemAsync(Ada));
    }

    [Fact]
    public async Task A_copy_that_was_swept_leaves_no_mark_and_can_be_repeated()
    {
        var content = new PlainJson().Serialize(new Basket { Item = New });
        Task<bool> ImportAsync() => ((MultiDcGrainStorage)storage).ImportAsync("state", Ada, default, content, default);
        var (copy, _, resume) = await StopAtAsync(Commit, ImportAsync);
        await SweepTwiceAsync();
        resume();
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => copy);
        Assert.Empty(await KeysAsync());
        Assert.Equal((true, false, New), (await ImportAsync(), await ImportAsync(), await storage.ItemAsync(Ada)));
    }

    [Fact]
    public async Task A_reader_whose_parts_are_replaced_reads_the_new_state()
    {
        var state = await storage.SetAsync(Ada, Old);
        state.State!.Item = New;
        var reads = 0;
        Faults.OnRead = (_, _) =>
        {
            if (Interlocked.Increment(ref reads) == 3)
            {
                Task.Run(() => storage.WriteStateAsync("state", Ada, state)).Wait();
            }

            return null;
        };
        var read = await storage.ReadAsync(Ada);
        Assert.Equal((New, state.ETag), (read.State!.Item, read.ETag));
    }

    [Fact]
    public async Task A_changed_or_missing_part_is_an_error()
    {
        await storage.SetAsync(Ada, Old);
        var part = (await KeysAsync())[^1];
        await space.PutAsync(part, (await space.GetStringAsync(part))!.Replace('o', 'x'));
        Assert.Contains(Key, (await Assert.ThrowsAsync<OrleansException>(() => storage.ReadAsync(Ada))).Message);
        await space.DeleteAsync(part);
        Assert.Contains("is missing", (await Assert.ThrowsAsync<OrleansException>(() => storage.ReadAsync(Ada))).Message);
    }

    [Theory]
    [InlineData(Commit)]
    [InlineData(Commit + 1)]
    public async Task A_backup_during_a_write_restores_a_whole_state(int step)
    {
        await storage.SetAsync(Ada, Old);
        await StopAtAsync(step, () => storage.SetAsync(Ada, New));
        var folder = Directory.CreateTempSubdirectory("multidc-");
        try
        {
            var backups = new BackupRepository(folder.FullName);
            await backups.CreateAsync(Store.Client);
            await backups.RestoreAsync(Store.Client, new() { Keyspaces = ["default"], NewName = "copy" });
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        Use("copy");
        await SweepTwiceAsync();
        Assert.Equal(step > Commit ? New : Old, await storage.ItemAsync(Ada));
        await storage.SetAsync(Ada, "tea");
        Assert.Equal(1, await space.CountAsync(""));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(700)]
    public async Task The_daily_search_deletes_an_upload_that_is_not_listed_and_keeps_the_state(int keyLength)
    {
        var grain = GrainId.Create(new string('t', keyLength), "ada");
        await storage.SetAsync(grain, Old);
        await StopAtAsync(Commit, () => storage.SetAsync(grain, New));
        await space.DeleteAsync((await space.ScanAsync("shop/uploads/").SingleAsync()).KeyText());
        await orphans.SweepAsync(default);
        await orphans.SweepAsync(default);
        Assert.Equal((Old, 3L), (await storage.ItemAsync(grain), await space.CountAsync("shop/state/")));
        Assert.Equal("1:", await space.GetStringAsync("shop/searched"));
    }

    [Theory]
    [InlineData("its key is restored")]
    [InlineData("a part is restored")]
    [InlineData("its format is newer")]
    public async Task The_daily_search_keeps_the_parts_of_a_state_if(string what)
    {
        await storage.SetAsync(Ada, Old);
        var entries = await space.ScanAsync(Key).ToArrayAsync();
        await (what.EndsWith("newer") ? (Task)space.PutAsync(Key, "3:") : space.DeleteAsync(Key));
        await orphans.SweepAsync(default);
        if (what.EndsWith("restored"))
        {
            var entry = entries[what.Contains("part") ? 2 : 0];
            await space.PutAsync(entry.KeyText(), entry.Value);
        }

        await orphans.SweepAsync(default);
        Assert.Equal(2, await space.CountAsync($"{Key}/"));
    }

    [Fact]
    public async Task A_copy_whose_mark_is_in_another_range_is_refused_and_leaves_nothing()
    {
        var ranges = KeyspaceDescriptor.OfRanges("ranged", ["shop/d"u8.ToArray()]) with { HasTransactions = false };
        Assert.IsAssignableFrom<Applied>(await Store.Client.CreateKeyspaceAsync(ranges));
        Use("ranged");
        await Assert.ThrowsAsync<MultiDcRejectedException>(
            () => ((MultiDcGrainStorage)storage).ImportAsync("state", Ada, default, new byte[1_100_000], default));
        Assert.Equal(0, await space.CountAsync(""));
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task Keys_and_values_are_those_of_the_golden_file_and_the_reader_of_format_1_refuses_them()
    {
        var (writing, _, resume) = await StopAtAsync(Commit, () => storage.SetAsync(Ada, new('x', 1_048_580 - 11)));
        var upload = await space.ScanAsync("").ToArrayAsync();
        resume();
        await writing;
        var head = (await space.GetEntryAsync(Key))!;
        var (id, golden) = (LargeState.In(head)!.Id, new Guid("00112233-4455-6677-8899-aabbccddeeff"));
        Assert.Equal(
            await File.ReadAllLinesAsync(Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/version-2.txt")),
            upload.Prepend(head).Select(entry => $"{entry.KeyText()}\t{entry.ValueText()}"
                .Replace($"{id:N}", $"{golden:N}").Replace($"{id}", $"{golden}").Replace(new string('x', 1_048_576 - 9), "...")));
        Assert.Contains("upgrade this silo", Assert.Throws<OrleansException>(() => StoredValue.ContentOf(head)).Message);
    }

    [Fact]
    public void An_ETag_comes_back_from_its_text_and_no_other_text_means_absent()
    {
        Gen.Select(Gen.ULong[1, ulong.MaxValue], Gen.Guid, Gen.Bool, static (at, id, isLarge) => new StateETag(at, isLarge ? id : null))
            .Sample(static etag => StateETag.Parse(etag.Text) == etag);
        Gen.String[Gen.Char["01:a- "], 1, 40].Sample(static text => StateETag.Parse(text).Revision > 0);
    }

    private void Use(string keyspace)
    {
        var services = Silo(
            silo => silo.AddMultiDcGrainStorageAsDefault(o => (o.Keyspace, o.GrainStorageSerializer) = (keyspace, new PlainJson())),
            "MultiDc:Application=shop");
        (storage, space) = (services.Storage(), Store.CreateClient().Keyspace(keyspace));
        var connection = new ProviderConnection(services, new MultiDcStorageOptions { Keyspace = keyspace });
        (uploads, orphans) = (new(connection, Log.Logger), new(connection, Log.Logger));
    }

    private async Task SweepTwiceAsync()
    {
        await uploads.SweepAsync(default);
        await uploads.SweepAsync(default);
    }

    /// <summary>Stops a writer before one of its writes. Late lets only that write arrive, and Resume lets the writer go on.</summary>
    private async Task<(Task Writer, Func<Task> Late, Action Resume)> StopAtAsync(int step, Func<Task> write)
    {
        TaskCompletionSource<Func<Task>> reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource resumed = new();
        Faults.NextWrites(Enumerable.Repeat(WriteFault.None, step).Append(WriteFault.Custom(async send =>
        {
            reached.SetResult(send);
            await resumed.Task;
            return await send();
        })));
        var writer = write();
        Assert.Same(reached.Task, await Task.WhenAny(reached.Task, writer));
        return (writer, await reached.Task, resumed.SetResult);
    }
}

using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The writer of a silo, with a system and a bucket in memory.</summary>
public sealed class ChainTests : IAsyncLifetime
{
    private readonly Random random = new(7);
    private BusySystem system = new(TimeProvider.System);

    private ChainBench Bench { get; set; } = new();

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("shop", 3);
        Change();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_keyspace_has_no_point_while_it_is_half_restored_and_gets_points_again_afterward()
    {
        var moments = new RacingClient.Moments();
        using var backups = new TestBackups(new RacingClient(system, moments));
        await system.CreateKeyspaceAsync("other", 1);
        await backups.CreateAsync(new() { Keyspaces = ["shop"] });
        var saved = system.StateOf("shop");
        system.Put("shop", "damage", "1");

        // A search for an instant that begins before the writer knows of the restore lasts until this timeout.
        Bench.RequestTimeout = TimeSpan.FromSeconds(1);
        await using var writer = Bench.Start(system);
        await writer.CatchUpAsync();

        moments.OnWrite = static (_, _, _) => throw new IOException("cut");
        await TestBackups.FailsAsync(BackupError.Unexpected, backups.RestoreAsync(new() { Overwrite = true }));
        system.Put("shop", "half", "restored");
        await UntilAsync("the problem", () => writer.Status.Problem?.Contains("being restored", StringComparison.Ordinal) == true);
        var points = Bench.Count("/other/");
        system.Put("other", "key", "new");
        await UntilAsync("a point of the other keyspace", () => Bench.Count("/other/") > points);

        moments.OnWrite = static (_, _, send) => send();
        await backups.RestoreAsync(new() { Overwrite = true });
        await writer.CatchUpAsync();
        await UntilAsync("no problem", () => writer.Status.Problem is null);

        var chosen = (await Bench.ListAsync()).SelectMany(static one => one.Points, static (chain, point) => new ChosenPoint(chain, point));
        var restored = await Task.WhenAll(chosen.OrderBy(static one => one.Segment.At).Select(one => FetchAsync(Bench.Bucket, one)));
        Assert.DoesNotContain(restored, static point => point.Keys.ContainsKey("half"));
        Assert.Equal(saved, restored[^1].Keys);
    }

    [Fact]
    public async Task A_successor_goes_on_in_the_middle_of_a_scan_and_no_segment_names_an_unconfirmed_part()
    {
        for (var i = 0; i < 40; i++)
        {
            system.Put("shop", $"large/{i}", new string('x', 200_000));
        }

        var (parts, read) = (0, 0);
        Bench.BeforeWrite = (name, stop) =>
            Task.Delay(name.Contains("/parts/", StringComparison.Ordinal) && ++parts == 3 ? Timeout.Infinite : 0, stop);
        await using (Bench.Start(system))
        {
            await UntilAsync("later parts", () => Bench.Count("/parts/") > 3);
            await ChangeUntilAsync("/log/", 3);
            Bench = Bench.Copy();
        }

        Assert.Equal(0, Bench.Count("-point"));
        Change();
        system.BeforeKey = _ => system.Put("shop", $"large/{read++}", null);
        await RunAsync();
        Assert.InRange(read, 1, 39);
        Assert.Single(await Bench.ListAsync());
        await Bench.RequireTruePointsAsync(system);
    }

    [Fact]
    public async Task Two_writers_make_two_true_branches_and_an_idle_chain_writes_nothing()
    {
        await using (var one = Bench.Start(system))
        {
            await one.CatchUpAsync();
            var objects = Bench.Objects.Count;
            await one.CatchUpAsync();
            await one.CatchUpAsync();
            Assert.Equal(objects, Bench.Objects.Count);
            await using var other = Bench.Start(system);
            await other.CatchUpAsync();
            await ChangeUntilAsync("-point", 10);
        }

        Change();
        await RunAsync();
        Assert.Contains(Assert.Single(await Bench.ListAsync()).Segments.CountBy(static one => one.Number), static same => same.Value > 1);
        await Bench.RequireTruePointsAsync(system);
    }

    [Fact]
    public async Task Changes_wait_on_disk_for_a_bucket_that_is_away_longer_than_silos_remember()
    {
        await using var writer = Bench.Start(system);
        await writer.CatchUpAsync();
        var usual = Bench.BeforeWrite;
        Bench.BeforeWrite = static (_, _) => throw new BackupStoreException(404, "NoSuchBucket");
        for (var i = 0; i < 5; i++)
        {
            var spooled = writer.Work.Spool.Bytes;
            system.Put("shop", "key", $"{i}");
            await UntilAsync("a segment", () => writer.Work.Spool.Bytes > spooled);
        }

        await UntilAsync("the cause", () => writer.Status.Problem?.Contains("does not exist", StringComparison.Ordinal) == true);
        Bench.BeforeWrite = usual;
        await writer.CatchUpAsync();
        Assert.Null(writer.Status.Problem);
        Assert.InRange(Assert.Single(await Bench.ListAsync()).Points.Length, 4, int.MaxValue);
        await Bench.RequireTruePointsAsync(system);
    }

    [Fact]
    public async Task Forgotten_changes_leave_a_gap_but_the_schedule_does_not()
    {
        await using (var writer = Bench.Start(system, new() { Every = "1s" }))
        {
            await writer.CatchUpAsync();
            await UntilAsync("a third chain", () => Bench.Count("/0000000000-") >= 3);
        }

        var chains = await Bench.ListAsync();
        Assert.Single(new Timeline(chains[..2], DateTimeOffset.UtcNow).Spans);
        Change();
        system.ForgetChanges();
        await Task.Delay(1100);
        await RunAsync();
        var spans = new Timeline(await Bench.ListAsync(), DateTimeOffset.UtcNow).Spans;
        var refusal = await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(new(spans[^1].First.AddMilliseconds(-1))));
        Assert.EndsWith(
            $"{BackupManifest.Precisely(spans[^2].Last)}, and the next is from {BackupManifest.Precisely(spans[^1].First)}",
            refusal.Message, StringComparison.Ordinal);
        Assert.Equal(spans[^2].Last, (await ChooseAsync(new(spans[^2].Last))).Newest.To);
        await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(new(spans[0].First.AddMilliseconds(-1))));
        await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(new(spans[^1].Last.AddHours(1))));
        await Bench.RequireTruePointsAsync(system);
    }

    [Fact]
    public async Task A_gap_is_refused_while_the_next_chain_still_scans_but_the_time_of_a_scheduled_scan_is_not()
    {
        // Only the first chain completes its scan, even if that takes so long that the second is already due.
        Bench.BeforeWrite = (name, stop) =>
            Task.Delay(name.Contains("/parts/", StringComparison.Ordinal) && Bench.Count("-point") > 0 ? Timeout.Infinite : 0, stop);
        await using (var writer = Bench.Start(system, new() { Every = "2s" }))
        {
            await writer.CatchUpAsync();
            await UntilAsync("a second chain", () => Bench.Count("/0000000000-") == 2);
            await writer.CatchUpAsync();
            await writer.CatchUpAsync();
            await ChooseAsync(new(DateTimeOffset.UtcNow.AddMinutes(1)));
        }

        Change();
        system.ForgetChanges();
        await Task.Delay(5);
        await using var successor = Bench.Start(system);
        await UntilAsync("a third chain", () => Bench.Count("/0000000000-") == 3);
        var refusal = await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(new(DateTimeOffset.UtcNow.AddMinutes(1))));
        Assert.EndsWith("and none follows", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keys_are_rotated_as_the_manual_says_and_then_the_old_one_is_not_needed()
    {
        // Silos restart one by one, so the writer's first key can change back and forth.
        foreach (var (keys, chains) in new (byte[], int)[] { ([0], 1), ([0, 1], 1), ([1, 0], 2), ([0, 1], 3), ([1, 0], 4) })
        {
            Bench.UseKeys(keys);
            Change();
            await Task.Delay(5);
            await using var writer = Bench.Start(system);
            await writer.CatchUpAsync();
            await UntilAsync("a chain with the first key", () => Bench.CountChainsWithPoints() == chains);
        }

        await Bench.RequireTruePointsAsync(system);
        Bench.UseKeys(1);
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, (await ChooseAsync(new())).Points.Single())).Keys);
        var early = await Assert.ThrowsAsync<BackupDamagedException>(() => Bench.RequireTruePointsAsync(system));
        Assert.Contains("needs the key with the id", early.Message, StringComparison.Ordinal);

        Bench.UseKeys(1, 0);
        await BeginChainAsync(afterDays: 1);
        await BeginChainAsync(afterDays: 8);
        Bench.UseKeys(1);
        Assert.Equal(2, await CleanAsync());
        await Bench.RequireTruePointsAsync(system);
    }

    [Theory]
    [InlineData(true, "/parts/")]
    [InlineData(true, "/log/")]
    [InlineData(false, "/log/")]
    [InlineData(false, "/parts/")]
    [InlineData(false, "-point")]
    public async Task A_chain_that_has_lost_objects_is_followed_by_a_new_one(bool isContinuous, string lost)
    {
        Bench.UpkeepEvery = TimeSpan.FromMilliseconds(100);
        await using var writer = Bench.Start(system, new() { Continuous = isContinuous });
        await UntilAsync("a point", () => writer.Status.Keyspaces is [{ IsVerified: true }]);
        var damaged = Assert.Single(await Bench.ListAsync()).Name;
        Assert.True(Bench.Objects.Remove(Bench.Objects.Keys.Order().First(name => name.Contains(lost, StringComparison.Ordinal)), out _));
        await UntilAsync("a point of a new chain", () => Bench.Objects.Keys.Any(name =>
            name.EndsWith("-point", StringComparison.Ordinal) && !name.StartsWith(damaged.Log, StringComparison.Ordinal)));
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, (await ChooseAsync(new())).Points.Single())).Keys);
    }

    [Fact]
    public async Task A_successor_knows_the_shortest_lease_so_that_a_quiet_keyspace_gets_points_within_it()
    {
        system.Put("shop", "{a}leased", "1", system.Grant("shop", "{a}", TimeSpan.FromMinutes(4)));
        await RunAsync();
        await RunAsync();
        var head = await ChainHead.ReadAsync(Bench.Bucket, Assert.Single(await Bench.ListAsync()), default);
        await using var successor = Bench.Start(system);
        var leases = new ChainLeases(successor.Work.Source, new("shop", 3, []), head.Last.Leases);
        Assert.Equal(TimeSpan.FromMinutes(1), leases.LimitIdle(ChainWriter.IdlePointEvery));
    }

    [Fact]
    public async Task A_cut_that_has_failed_stays_a_problem_while_the_writer_waits()
    {
        system.BeforeCut = () => system.Failures.Enqueue(RejectionReason.Unavailable);
        await using var writer = Bench.Start(system);
        await UntilAsync("the problem", () => writer.Status.Problem is not null);
        var searches = system.Cuts.Count;
        await UntilAsync("two more searches", () =>
        {
            Assert.Contains("must be a consistent snapshot", writer.Status.Problem, StringComparison.Ordinal);
            return system.Cuts.Count >= searches + 2;
        });
        system.BeforeCut = static () => { };
        await UntilAsync("a point", () => writer.Status is { Keyspaces: [{ HasPoint: true }], Problem: null });
    }

    [Fact]
    public async Task Without_continuous_a_chain_ends_at_its_point_and_a_successor_waits_until_the_next_is_due()
    {
        await RunAsync(new() { Continuous = false });
        var objects = Bench.Objects.Count;
        Change();
        await using var successor = Bench.Start(system, new() { Continuous = false });
        await UntilAsync("the point's age", () => successor.Status.Keyspaces is [{ HasPoint: true, Age.TotalMilliseconds: > 300 }]);
        Assert.Equal((objects, 1), (Bench.Objects.Count, Bench.Count("-point")));
    }

    [Fact]
    public async Task Keys_keep_their_ends_although_their_leases_are_gone_at_the_restore()
    {
        var (before, lease) = (DateTimeOffset.UtcNow, system.Grant("shop", "{a}", TimeSpan.FromHours(1)));
        system.Put("shop", "{a}leased", "1", lease);
        await system.PutAsync("shop", "{a}early", "1", new TimeToLive(TimeSpan.FromHours(2)));
        await RunAsync();
        await system.PutAsync("shop", "{a}late", "1", new TimeToLive(TimeSpan.FromHours(5)));
        await RunAsync();
        await system.DropKeyspaceAsync("shop");
        var (backup, _, _) = await FetchAsync(Bench.Bucket, (await ChooseAsync(new())).Points.Single());
        Assert.Equal([1, 2, 5], backup.Leases.Values.Select(end => Math.Round((end - before).TotalHours)).Order());
    }

    [Fact]
    public async Task Only_a_later_verified_chain_of_the_same_keyspace_that_is_old_enough_replaces_one()
    {
        // After an outage, the only old chain is the one that reaches back.
        await RunAsync();
        await BeginChainAsync(afterDays: 30);
        Assert.Equal(2, await CleanAsync());
        var zero = Bench.Objects.Single(static one => one.Key.Contains("/0000000000-", StringComparison.Ordinal) && one.Value.At.Day > 1);
        Bench.Objects[zero.Key] = (zero.Value.Content, DateTimeOffset.UtcNow.AddYears(1));
        Assert.Equal(2, await CleanAsync());
        Bench.Objects[zero.Key] = zero.Value;

        await BeginChainAsync(afterDays: 8);
        var chains = await Bench.ListAsync();
        var part = Bench.Objects.Single(one => one.Key.StartsWith(chains[1].Name.Parts, StringComparison.Ordinal));
        Bench.Objects.TryRemove(part);
        Assert.EndsWith("is missing", (await Assert.ThrowsAsync<BackupException>(CleanAsync)).Message, StringComparison.Ordinal);
        Bench.Objects[part.Key] = part.Value;

        // A deletion that is refused leaves a whole chain, and is tried again.
        var usual = Bench.BeforeWrite;
        Bench.BeforeWrite = (name, stop) => name.Contains("/0000000000-", StringComparison.Ordinal)
            ? throw new BackupStoreException(409, "BlobImmutableDueToPolicy") : usual(name, stop);
        await Assert.ThrowsAsync<BackupException>(CleanAsync);
        Assert.Equal((1, 1), (Bench.Count(chains[0].Name.Log), Bench.Count(chains[0].Name.Parts)));
        Bench.BeforeWrite = usual;
        Assert.Equal((2, 0), (await CleanAsync(), Bench.Count($"{chains[0].Name}")));

        // A new keyspace of the same name, in the same system, displaces nothing.
        await system.CreateKeyspaceAsync("other", 1);
        await RunAsync();
        await system.DropKeyspaceAsync("shop");
        await InitializeAsync();
        await BeginChainAsync(afterDays: 8);
        await BeginChainAsync(afterDays: 8);
        Assert.Equal((3, chains[2].Name), (await CleanAsync(), (await Bench.ListAsync())[0].Name));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_step_forward_of_both_clocks_does_not_make_chains_old(bool isCorrected)
    {
        Bench.Now = DateTimeOffset.UtcNow.AddDays(-1);
        await RunAsync();
        await BeginChainAsync(afterDays: 0);
        var first = (await Bench.ListAsync())[0].Name;
        await using var writer = Bench.Start(system);
        await writer.CatchUpAsync();
        var retention = new Retention(writer.Work, TimeSpan.FromDays(7));
        var brief = new Retention(writer.Work, TimeSpan.FromTicks(1));

        var year = TimeSpan.FromDays(365);
        Bench.Clock.Shift = year;
        Bench.Now += year;
        await ChangeUntilAsync("-point", 3);
        if (isCorrected)
        {
            // This one has never seen the right time.
            retention = new Retention(writer.Work, TimeSpan.FromDays(7));
            await retention.RunAsync(static _ => true, default);
            Bench.Clock.Shift = default;
        }

        await retention.RunAsync(chain => chain != first, default);
        Assert.NotEqual(0, Bench.Count(first.Log));

        // A step that lasts for as long as chains are kept is accepted.
        Bench.Clock.Shift = year;
        await brief.RunAsync(static _ => true, default);
        await brief.RunAsync(chain => chain != first, default);
        Assert.Equal(0, Bench.Count(first.Log));
    }

    [Fact]
    public async Task After_a_new_founding_a_restore_asks_which_system_is_meant()
    {
        await system.DropKeyspaceAsync("shop");
        await InitializeAsync();
        await RunAsync();
        var (old, kept) = (Assert.Single(await Bench.ListAsync()), system.StateOf("shop"));
        system = new(TimeProvider.System);
        await InitializeAsync();
        await BeginChainAsync(afterDays: 30);
        await BeginChainAsync(afterDays: 30);
        Assert.Equal(3, await CleanAsync());

        var question = await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(new()));
        Assert.Contains($"--system {old.Name.System} ", question.Message, StringComparison.Ordinal);
        Assert.Equal(kept, (await FetchAsync(Bench.Bucket, (await ChooseAsync(new(System: old.Name.System))).Points.Single())).Keys);
    }

    private Task<PointChoice> ChooseAsync(PointQuery query) =>
        ChainCatalog.ChooseAsync(Bench.Bucket, query, new(null, null, TimeProvider.System), default);

    private async Task BeginChainAsync(int afterDays)
    {
        Bench.Now = Bench.Now.AddDays(afterDays);
        Change();
        system.ForgetChanges();
        await RunAsync();
    }

    private async Task<int> CleanAsync()
    {
        await using var writer = Bench.Start(system);
        await writer.CatchUpAsync();
        await new Retention(writer.Work, TimeSpan.FromDays(7)).RunAsync(static _ => false, default);
        return (await Bench.ListAsync()).Length;
    }

    private async Task RunAsync(BackupSettings? settings = null)
    {
        await Task.Delay(5);
        await using var writer = Bench.Start(system, settings);
        await (settings is null ? writer.CatchUpAsync() : UntilAsync("a point", () => writer.Status.Keyspaces is [{ HasPoint: true }]));
    }

    private Task ChangeUntilAsync(string part, int more)
    {
        var before = Bench.Count(part);
        return UntilAsync(part, () =>
        {
            Change();
            return Bench.Count(part) >= before + more;
        });
    }

    private void Change()
    {
        for (var i = 0; i < 10; i++)
        {
            system.Put("shop", $"key/{random.Next(100)}", random.Next(4) == 0 ? null : $"{random.Next()}");
        }
    }
}

using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Backups of keyspaces that are written meanwhile, compared key by key with what each shard had at its revision.</summary>
public sealed class BackupCreationTests : IDisposable
{
    // Large values, so that some hundred keys fill several parts.
    private static readonly string Padding = new('x', 30_000);

    private readonly BusySystem system = new(TimeProvider.System);
    private readonly BackupRun run;

    public BackupCreationTests() => run = new(system);

    public void Dispose() => run.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Each_shard_is_as_it_was_at_its_revision_whatever_is_written_meanwhile(int seed)
    {
        var random = new Random(seed);
        await CreateAsync("shop", seed % 2 == 0 ? 5 : 1);
        await CreateAsync("orders", 3);
        system.BeforeKey = _ => WriteSome(random, 5);
        system.BeforeRevision = () => system.Put("shop", KeyOf(random.Next(300)), "late");

        await run.DoAsync("create");

        AssertIsAtItsRevisions(run.Newest);
        Assert.Equal(["orders", "shop"], run.Newest.Keyspaces.Select(static keyspace => keyspace.Settings.Name).Order());
        Assert.False(run.Newest.IsExact);
        Assert.False(Directory.Exists(run.Folder.Unfinished));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task A_backup_that_was_killed_goes_on_where_it_was(int seed, bool isForgotten)
    {
        var random = new Random(seed);
        await CreateAsync("shop", 4);
        string? killed = null;
        var read = 0;
        system.BeforeKey = _ =>
        {
            WriteSome(random, 2, "shop");
            if (++read < 150 || killed is not null)
            {
                return;
            }

            if (HasListedPart())
            {
                killed = run.CopyFolder();
            }
            else
            {
                // Parts are synced in the background, and only the scan lists them. Slow it down until the disk has caught up.
                Thread.Sleep(TimeSpan.FromMilliseconds(50 * (read - 150)));
            }
        };
        await run.DoAsync("create");
        Assert.NotNull(killed);
        run.Replace(killed);
        Assert.Empty(run.Folder.List());
        Assert.Equal(73, (await run.RunAsync("verify")).ExitCode);

        WriteSome(random, 100, "shop");
        if (isForgotten)
        {
            system.ForgetChanges();
        }

        var readAgain = new List<string>();
        system.BeforeKey = readAgain.Add;
        var told = await run.DoAsync("create");

        Assert.Contains("Resuming the backup that began at ", told, StringComparison.Ordinal);
        Assert.Equal(isForgotten, told.Contains("shop: silos no longer know what has changed", StringComparison.Ordinal));
        Assert.Equal(isForgotten, readAgain.Contains("key/000"));
        AssertIsAtItsRevisions(run.Newest);
        Assert.Equal(system.StateOf("shop"), StateOf(run.Newest.Keyspaces.Single()));
        await run.DoAsync("verify");
    }

    [Fact]
    public async Task A_second_backup_stores_only_what_has_changed()
    {
        await CreateAsync("shop", 4);
        await run.DoAsync("create");
        var first = run.Newest;
        system.Put("shop", "key/100", "changed");
        system.Put("shop", "key/101", null);

        await run.DoAsync("create");

        AssertIsAtItsRevisions(first);
        AssertIsAtItsRevisions(run.Newest);
        var (before, after) = (first.Keyspaces[0].Parts, run.Newest.Keyspaces[0].Parts);
        Assert.InRange(after.ExceptBy(before.Select(static part => part.Sha256), static part => part.Sha256).Count(), 1, 3);
        Assert.True(after.Count > 4, $"{after.Count} parts");

        // What only the first backup needs is deleted with the next one, when its list is gone.
        File.Delete(run.Folder.ManifestOf(first.Id));
        await run.DoAsync("create");
        Assert.Equal(
            after.Select(static part => part.Sha256).Order(),
            Directory.GetFiles(Path.Combine(run.Path, "parts"), "*", SearchOption.AllDirectories).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task A_quiet_system_is_backed_up_at_one_moment()
    {
        await CreateAsync("shop", 4);
        Assert.Contains("All shards are as they were at ", await run.DoAsync("create"), StringComparison.Ordinal);
        Assert.True(run.Newest.IsExact);
    }

    [Fact]
    public async Task An_election_only_delays_a_backup()
    {
        await CreateAsync("shop", 1);
        var read = 0;
        system.BeforeKey = _ =>
        {
            if (++read == 100)
            {
                system.Failures.Enqueue(RejectionReason.Unavailable);
                system.Failures.Enqueue(RejectionReason.NotLeader);
            }
        };
        await run.DoAsync("create");
        AssertIsAtItsRevisions(run.Newest);
    }

    [Fact]
    public async Task Without_a_majority_it_ends_with_5_and_can_go_on()
    {
        await CreateAsync("shop", 1);
        for (var i = 0; i < 10; i++)
        {
            system.Failures.Enqueue(RejectionReason.Unavailable);
        }

        var (exitCode, _, error) = await run.RunAsync("create");
        Assert.Equal(5, exitCode);
        Assert.Equal("multidc: keyspace 'shop': unavailable: no leader (unavailable). The same command resumes from here\n", error);

        system.Failures.Clear();
        await run.DoAsync("create");
        AssertIsAtItsRevisions(run.Newest);
    }

    [Fact]
    public async Task A_keyspace_that_is_created_meanwhile_is_named()
    {
        await CreateAsync("shop", 1);
        var isCreated = false;
        system.BeforeKey = _ =>
        {
            if (!isCreated)
            {
                isCreated = true;
                system.CreateKeyspaceAsync(new KeyspaceDescriptor("late", 1, default)).Wait();
            }
        };
        var (exitCode, _, error) = await run.RunAsync("create");
        Assert.Equal(0, exitCode);
        Assert.Contains("late: it was created meanwhile, so the backup does not include it", error, StringComparison.Ordinal);
        var (_, _, ofOne) = await run.RunAsync("create", "--keyspace", "shop");
        Assert.DoesNotContain("late", ofOne, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Silos_that_forget_too_soon_are_named()
    {
        await CreateAsync("shop", 1);
        system.ForgetsAtOnce = true;
        var (exitCode, _, error) = await run.RunAsync("create");
        Assert.Equal(5, exitCode);
        Assert.Contains(
            "multidc: keyspace 'shop': silos forget changes sooner than they can be copied. Raise WatchHistoryBytesPerReplica and ", error,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_keyspace_that_is_dropped_meanwhile_is_not_taken_for_its_successor(bool isCreatedAgain)
    {
        await CreateAsync("shop", 1);
        await CreateAsync("orders", 1);
        var isDropped = false;
        system.BeforeRevision = () =>
        {
            if (!isDropped)
            {
                isDropped = true;
                _ = system.DropKeyspaceAsync("shop");
                if (isCreatedAgain)
                {
                    _ = system.CreateKeyspaceAsync("shop", 1);
                    system.Put("shop", "new", "1");
                }
            }
        };

        var told = await run.DoAsync("create");

        Assert.Contains("shop: it was dropped ", told, StringComparison.Ordinal);
        AssertIsAtItsRevisions(run.Newest);
        Assert.Equal(250, run.Newest.Keyspaces.Single(static keyspace => keyspace.Settings.Name == "orders").Keys);
        string[] expected = isCreatedAgain ? ["new"] : [];
        Assert.Equal(
            expected,
            run.Newest.Keyspaces.Where(static keyspace => keyspace.Settings.Name == "shop").SelectMany(keyspace => StateOf(keyspace).Keys));
    }

    [Fact]
    public async Task Each_of_many_keyspaces_may_be_read_again()
    {
        string[] names = ["a", "b", "c", "d", "e"];
        foreach (var name in names)
        {
            await system.CreateKeyspaceAsync(name, 1);
            system.Put(name, "1", "before");
        }

        await InterruptAsync();
        foreach (var name in names)
        {
            system.Put(name, "2", "after");
            system.ForgetChanges();
        }

        await run.DoAsync("create");
        AssertIsAtItsRevisions(run.Newest);
    }

    [Fact]
    public async Task What_was_read_before_and_is_damaged_is_read_again()
    {
        await CreateAsync("shop", 1);
        await InterruptAsync();
        var file = PartFiles()[0];
        var content = await File.ReadAllBytesAsync(file);
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(file, content);

        Assert.Contains(
            "shop: its keys are read again, because what was read before is damaged: ", await run.DoAsync("create"),
            StringComparison.Ordinal);
        AssertIsAtItsRevisions(run.Newest);
    }

    [Fact]
    public async Task An_unfinished_backup_does_not_go_on_with_a_system_that_was_founded_anew()
    {
        await CreateAsync("shop", 1);
        await InterruptAsync();
        system.RingVersion = 2;
        var told = await run.DoAsync("create");
        Assert.Contains(" belongs to another system, so a new one begins\n", told, StringComparison.Ordinal);
        Assert.DoesNotContain("were read before", told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Space_is_freed_before_anything_is_written()
    {
        await CreateAsync("shop", 1);
        await run.DoAsync("create");
        Assert.NotEmpty(PartFiles());
        File.Delete(run.Folder.ManifestOf(run.Newest.Id));
        for (var i = 0; i < 10; i++)
        {
            system.Failures.Enqueue(RejectionReason.Unavailable);
        }

        Assert.Equal(5, (await run.RunAsync("create")).ExitCode);
        Assert.Empty(PartFiles());
    }

    [Fact]
    public async Task Files_that_are_not_its_own_are_never_deleted()
    {
        await CreateAsync("shop", 1);
        await run.DoAsync("create");
        var parts = Path.Combine(run.Path, "parts");
        var elsewhere = Directory.CreateDirectory(Path.Combine(run.Path, "..", "elsewhere")).FullName;
        string[] foreign =
        [
            Path.Combine(elsewhere, new string('a', 64)), Path.Combine(parts, "notes.txt"),
            Path.Combine(Path.GetDirectoryName(PartFiles()[0])!, "notes.txt"),
        ];
        Assert.All(foreign, static file => File.WriteAllText(file, "mine"));
        Directory.CreateSymbolicLink(Path.Combine(parts, "zz"), elsewhere);

        await run.DoAsync("create");

        Assert.All(foreign, static file => Assert.True(File.Exists(file), file));
    }

    [Fact]
    public async Task Silos_that_return_no_changes_end_it_with_a_message()
    {
        var time = new FakeTimeProvider();
        using var patient = new BackupRun(system, time);
        await CreateAsync("shop", 1);
        system.IsSilent = true;
        system.BeforeRevision = () => system.Put("shop", "late", "1");
        var creating = patient.RunAsync("create");
        for (var i = 0; i < 60_000 && !creating.IsCompleted; i++)
        {
            // It may not wait for the clock yet, so go on until it ends. The limit is only for a wait without end.
            time.Advance(TimeSpan.FromMinutes(1));
            await Task.WhenAny(creating, Task.Delay(5));
        }

        Assert.True(creating.IsCompleted, "it waits for ever");
        var (exitCode, _, error) = await creating;
        Assert.Equal(5, exitCode);
        Assert.StartsWith(
            "multidc: keyspace 'shop': changes are missing, and silos have returned none for 5 minutes. ", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rate_is_kept_to()
    {
        var time = new FakeTimeProvider();
        var limit = new RateLimit(1_000, time);
        await limit.SpendAsync(10, CancellationToken.None);
        var waiting = limit.SpendAsync(5_000, CancellationToken.None).AsTask();
        time.Advance(TimeSpan.FromSeconds(4.8));
        Assert.False(waiting.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.3));
        await waiting;
        await new RateLimit(null, time).SpendAsync(int.MaxValue, CancellationToken.None);
    }

    private async Task CreateAsync(string keyspace, int shards)
    {
        await system.CreateKeyspaceAsync(keyspace, shards);
        for (var i = 0; i < 250; i++)
        {
            system.Put(keyspace, KeyOf(i), $"first {i} {Padding}");
        }
    }

    /// <summary>Leaves an unfinished backup that has read all keys.</summary>
    private async Task InterruptAsync()
    {
        system.BeforeRevision = () => system.Failures.Enqueue(RejectionReason.Unavailable);
        Assert.Equal(5, (await run.RunAsync("create")).ExitCode);
        system.BeforeRevision = static () => { };
        system.Failures.Clear();
    }

    private bool HasListedPart() =>
        new DirectoryInfo(run.Folder.Unfinished).EnumerateFiles($"*{BackupFolder.PartListEnding}").Any(static list => list.Length > 0);

    private string[] PartFiles() => Directory.GetFiles(Path.Combine(run.Path, "parts"), "*", SearchOption.AllDirectories);

    private void WriteSome(Random random, int most, string? only = null)
    {
        for (var i = random.Next(most + 1); i > 0; i--)
        {
            var keyspace = only ?? (random.Next(2) == 0 ? "shop" : "orders");
            var key = random.Next(10) == 0 ? $"{random.Next(50)}" : KeyOf(random.Next(300));
            system.Put(keyspace, key, random.Next(3) == 0 ? null : $"{random.Next()} {Padding.AsSpan(random.Next(Padding.Length))}");
        }
    }

    private static string KeyOf(int number) => $"key/{number.ToString("000", CultureInfo.InvariantCulture)}";

    private void AssertIsAtItsRevisions(BackupManifest manifest)
    {
        foreach (var keyspace in manifest.Keyspaces)
        {
            var found = StateOf(keyspace);
            Assert.Equal(system.StateOf(keyspace.Revisions), found);
            Assert.Equal(found.Count, keyspace.Keys);
        }
    }

    private SortedDictionary<string, string> StateOf(KeyspaceBackup keyspace) => new(
        keyspace.Parts.SelectMany(part => run.Folder.Read(part)).ToDictionary(
            static entry => System.Text.Encoding.UTF8.GetString(entry.Key.Span),
            static entry => System.Text.Encoding.UTF8.GetString(entry.Value!.Value.Span)),
        StringComparer.Ordinal);
}

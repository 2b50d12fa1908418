using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Backups of keyspaces that are written meanwhile, compared key by key with what each shard had at its revision.</summary>
public sealed class BackupCreationTests : IDisposable
{
    // Large values, so that some hundred keys fill several parts.
    private static readonly string Padding = new('x', 30_000);

    private readonly BusySystem system = new(TimeProvider.System);
    private readonly TestBackups backups;

    public BackupCreationTests() => backups = new(system);

    public void Dispose() => backups.Dispose();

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
        system.BeforeCut = () => system.Put("shop", KeyOf(random.Next(300)), "late");

        await backups.CreateAsync();

        AssertIsAtItsRevisions(backups.Newest);
        Assert.Equal(["orders", "shop"], backups.Newest.Keyspaces.Select(static keyspace => keyspace.Settings.Name).Order());
        Assert.True(backups.Newest.IsExact);
        Assert.False(Directory.Exists(backups.Folder.Unfinished));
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
                killed = backups.CopyFolder();
            }
            else
            {
                // Parts are synced in the background, and only the scan lists them. Slow it down until the disk has caught up.
                Thread.Sleep(TimeSpan.FromMilliseconds(50 * (read - 150)));
            }
        };
        await backups.CreateAsync();
        Assert.NotNull(killed);
        backups.Replace(killed);
        Assert.Empty(backups.Folder.List());
        await FailsAsync(BackupError.FolderUnusable, backups.Repository.VerifyAsync());

        WriteSome(random, 100, "shop");
        if (isForgotten)
        {
            system.ForgetChanges();
        }

        var readAgain = new List<string>();
        system.BeforeKey = readAgain.Add;
        await backups.CreateAsync();

        Assert.Contains("Resuming the backup that began at ", backups.Notices, StringComparison.Ordinal);
        Assert.Equal(isForgotten, backups.Notices.Contains("shop: silos no longer know what has changed", StringComparison.Ordinal));
        Assert.Equal(isForgotten, readAgain.Contains("key/000"));
        AssertIsAtItsRevisions(backups.Newest);
        Assert.Equal(system.StateOf("shop"), StateOf(backups.Newest.Keyspaces.Single()));
        await backups.Repository.VerifyAsync();
    }

    [Fact]
    public async Task A_second_backup_stores_only_what_has_changed()
    {
        await CreateAsync("shop", 4);
        await backups.CreateAsync();
        var first = backups.Newest;
        system.Put("shop", "key/100", "changed");
        system.Put("shop", "key/101", null);

        await backups.CreateAsync();

        AssertIsAtItsRevisions(first);
        AssertIsAtItsRevisions(backups.Newest);
        var (before, after) = (first.Keyspaces[0].Parts, backups.Newest.Keyspaces[0].Parts);
        Assert.InRange(after.ExceptBy(before.Select(static part => part.Sha256), static part => part.Sha256).Count(), 1, 3);
        Assert.True(after.Count > 4, $"{after.Count} parts");

        // What only the first backup needs is deleted with the next one, when its list is gone.
        File.Delete(backups.Folder.ManifestOf(first.Id));
        await backups.CreateAsync();
        Assert.Equal(
            after.Select(static part => part.Sha256).Order(),
            Directory.GetFiles(Path.Combine(backups.Path, "parts"), "*", SearchOption.AllDirectories).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task A_quiet_system_is_backed_up_at_one_moment()
    {
        await CreateAsync("shop", 4);
        Assert.True((await backups.CreateAsync()).Backup.IsExact);
        Assert.True(backups.Newest.IsExact);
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
        await backups.CreateAsync();
        AssertIsAtItsRevisions(backups.Newest);
    }

    [Fact]
    public async Task Without_a_majority_it_is_unavailable_and_can_go_on()
    {
        await CreateAsync("shop", 1);
        for (var i = 0; i < 10; i++)
        {
            system.Failures.Enqueue(RejectionReason.Unavailable);
        }

        var failure = await FailsAsync(BackupError.Unavailable, backups.CreateAsync());
        Assert.Equal("keyspace 'shop': unavailable: no leader (unavailable). The same call resumes from here", failure.Message);

        system.Failures.Clear();
        await backups.CreateAsync();
        AssertIsAtItsRevisions(backups.Newest);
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
        await backups.CreateAsync();
        Assert.Contains("late: it was created meanwhile, so the backup does not include it", backups.Notices, StringComparison.Ordinal);
        await backups.CreateAsync(new() { Keyspaces = ["shop"] });
        Assert.DoesNotContain("late", backups.Notices, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Silos_that_forget_too_soon_are_named()
    {
        await CreateAsync("shop", 1);
        system.ForgetsAtOnce = true;
        var failure = await FailsAsync(BackupError.Unavailable, backups.CreateAsync());
        Assert.Contains(
            "keyspace 'shop': silos forget changes sooner than they can be copied. Raise WatchHistoryBytesPerReplica and ", failure.Message,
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
        system.BeforeCut = () =>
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

        await backups.CreateAsync();

        Assert.Contains("shop: it was dropped ", backups.Notices, StringComparison.Ordinal);
        AssertIsAtItsRevisions(backups.Newest);
        Assert.Equal(250, backups.Newest.Keyspaces.Single(static keyspace => keyspace.Settings.Name == "orders").Keys);
        string[] expected = isCreatedAgain ? ["new"] : [];
        Assert.Equal(
            expected,
            backups.Newest.Keyspaces.Where(static keyspace => keyspace.Settings.Name == "shop")
                .SelectMany(keyspace => StateOf(keyspace).Keys));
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

        await backups.CreateAsync();
        AssertIsAtItsRevisions(backups.Newest);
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

        await backups.CreateAsync();
        Assert.Contains(
            "shop: its keys are read again, because what was read before is damaged: ", backups.Notices, StringComparison.Ordinal);
        AssertIsAtItsRevisions(backups.Newest);
    }

    [Fact]
    public async Task An_unfinished_backup_does_not_go_on_with_a_system_that_was_founded_anew()
    {
        await CreateAsync("shop", 1);
        await InterruptAsync();
        system.RingVersion = 2;
        await backups.CreateAsync();
        Assert.Contains(" belongs to another system, so a new one begins\n", backups.Notices, StringComparison.Ordinal);
        Assert.DoesNotContain("were read before", backups.Notices, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Space_is_freed_before_anything_is_written()
    {
        await CreateAsync("shop", 1);
        await backups.CreateAsync();
        Assert.NotEmpty(PartFiles());
        File.Delete(backups.Folder.ManifestOf(backups.Newest.Id));
        for (var i = 0; i < 10; i++)
        {
            system.Failures.Enqueue(RejectionReason.Unavailable);
        }

        await FailsAsync(BackupError.Unavailable, backups.CreateAsync());
        Assert.Empty(PartFiles());
    }

    [Fact]
    public async Task Files_that_are_not_its_own_are_never_deleted()
    {
        await CreateAsync("shop", 1);
        await backups.CreateAsync();
        var parts = Path.Combine(backups.Path, "parts");
        var elsewhere = Directory.CreateDirectory(Path.Combine(backups.Path, "..", "elsewhere")).FullName;
        string[] foreign =
        [
            Path.Combine(elsewhere, new string('a', 64)), Path.Combine(parts, "notes.txt"),
            Path.Combine(Path.GetDirectoryName(PartFiles()[0])!, "notes.txt"),
        ];
        Assert.All(foreign, static file => File.WriteAllText(file, "mine"));
        Directory.CreateSymbolicLink(Path.Combine(parts, "zz"), elsewhere);

        await backups.CreateAsync();

        Assert.All(foreign, static file => Assert.True(File.Exists(file), file));
    }

    [Fact]
    public async Task Silos_that_return_no_changes_end_it_with_a_message()
    {
        var time = new FakeTimeProvider();
        using var patient = new TestBackups(system, time);
        await CreateAsync("shop", 1);
        system.IsSilent = true;
        system.BeforeCut = () => system.Put("shop", "late", "1");
        var creating = patient.CreateAsync();
        for (var i = 0; i < 60_000 && !creating.IsCompleted; i++)
        {
            // It may not wait for the clock yet, so go on until it ends. The limit is only for a wait without end.
            time.Advance(TimeSpan.FromMinutes(1));
            await Task.WhenAny(creating, Task.Delay(5));
        }

        Assert.True(creating.IsCompleted, "it waits for ever");
        var failure = await FailsAsync(BackupError.Unavailable, creating);
        Assert.StartsWith(
            "keyspace 'shop': changes are missing, and silos have returned none for 5 minutes. ", failure.Message,
            StringComparison.Ordinal);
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
        system.BeforeCut = () => system.Failures.Enqueue(RejectionReason.Unavailable);
        await FailsAsync(BackupError.Unavailable, backups.CreateAsync());
        system.BeforeCut = static () => { };
        system.Failures.Clear();
    }

    private bool HasListedPart() =>
        new DirectoryInfo(backups.Folder.Unfinished).EnumerateFiles($"*{BackupFolder.PartListEnding}").Any(static list => list.Length > 0);

    private string[] PartFiles() => Directory.GetFiles(Path.Combine(backups.Path, "parts"), "*", SearchOption.AllDirectories);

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
        keyspace.Parts.SelectMany(part => backups.Folder.Read(part)).ToDictionary(
            static entry => System.Text.Encoding.UTF8.GetString(entry.Key.Span),
            static entry => System.Text.Encoding.UTF8.GetString(entry.Value!.Value.Span)),
        StringComparer.Ordinal);
}

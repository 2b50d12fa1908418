using System.Globalization;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>An application writes an order, and then its payment in another keyspace. No restore may have only the payment.</summary>
public sealed class CommonInstantTests : IAsyncLifetime
{
    private readonly InMemoryMultiDc system = new(shardCount: 3);
    private readonly ChainBench bench = new();
    private readonly List<string> notices = [];
    private volatile bool isWriting;
    private int orders;

    public async Task InitializeAsync()
    {
        await system.Client.CreateKeyspaceAsync("payments", 2);
        await OrderAsync();
    }

    public Task DisposeAsync()
    {
        system.Dispose();
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_time_that_the_silos_have_stored_restores_one_instant(bool isContinuous)
    {
        await WhileOrderingAsync(async () =>
        {
            await using var writer = bench.Start(system.Client, new() { Continuous = isContinuous, Every = "1s" });
            await UntilAsync("points", () => bench.Count("-point") >= (isContinuous ? 30 : 6));
        });

        var ofOrders = await TimesOfAsync("default");
        var ofPayments = await TimesOfAsync("payments");
        var first = ofOrders.Intersect(ofPayments).Min();
        foreach (var at in ofOrders.Union(ofPayments).Where(at => at >= first))
        {
            await RestoreAsync(new(at, MayBeInGap: true));
        }
    }

    [Fact]
    public async Task A_command_gives_all_keyspaces_one_instant()
    {
        await WhileOrderingAsync(async () =>
        {
            for (var backups = 0; backups < 10; backups++)
            {
                await CreateAsync("default", "payments");
                await RestoreAsync(new());
            }
        });
    }

    [Fact]
    public async Task A_folder_has_one_instant()
    {
        using var backups = new TestBackups(system.Client);
        await WhileOrderingAsync(async () =>
        {
            for (var count = 0; count < 10; count++)
            {
                await backups.CreateAsync();
                RequireOneInstant(backups.Folder, backups.Newest);
            }
        });
    }

    [Fact]
    public async Task A_restore_goes_back_if_one_keyspace_lacks_the_last_point_but_not_far()
    {
        await CreateAsync("default", "payments");
        await OrderAsync();
        await CreateWithoutLastOrderAsync();

        Assert.Equal(1, await RestoreAsync(new()));
        Assert.Contains(notices, static text => text.Contains("the last restore point of 'default'", StringComparison.Ordinal));

        bench.Clock.Shift = TimeSpan.FromHours(1);
        await CreateWithoutLastOrderAsync();
        var refusal = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(new()));
        var common = (await TimesOfAsync("default")).Max();
        Assert.Contains($"--at \"{BackupManifest.Precisely(common)}\"", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(1, await RestoreAsync(new(common)));
        Assert.Single((await ChooseAsync(new(Keyspaces: ["payments"]))).Points);
    }

    [Fact]
    public async Task A_keyspace_that_does_not_answer_does_not_stop_the_points_of_the_others()
    {
        await using var writer = bench.Start(system.Client);
        await writer.CatchUpAsync();
        system.Faults.OnRead = static (keyspace, _) => keyspace == "payments" ? RejectionReason.Unavailable : null;
        await UntilAsync("the problem", () => writer.Status.Problem?.Contains("payments", StringComparison.Ordinal) == true);

        var before = bench.Count("-point");
        await system.Client.Keyspace("default").PutAsync("later", "1");

        await UntilAsync("another point", () => bench.Count("-point") > before);
    }

    [Fact]
    public async Task A_keyspace_whose_chains_cannot_be_read_does_not_stop_the_scheduled_backups_of_the_others()
    {
        await using (bench.Start(system.Client, new() { Continuous = false }))
        {
            await UntilAsync("a backup", () => bench.Count("-point") == 2);
        }

        bench.Archived = bench.Objects.Keys.Order().First(static name => name.StartsWith("chains/payments/", StringComparison.Ordinal));
        await using var successor = bench.Start(system.Client, new() { Continuous = false, Every = "1s" });

        await UntilAsync("another backup", () => bench.Count("-point") > 2);
    }

    [Fact]
    public async Task A_rollback_of_some_keys_takes_the_last_point_of_each_keyspace()
    {
        await CreateAsync("default", "payments");
        await OrderAsync();
        await CreateWithoutLastOrderAsync();

        var choice = await ChooseAsync(new() { IsForSomeKeys = true });

        Assert.Equal((await TimesOfAsync("payments")).Max(), choice.Points.Max(static one => one.Segment.At));
    }

    private static void RequireOneInstant(BackupFolder folder, BackupManifest manifest)
    {
        Assert.True(manifest.IsExact);
        Assert.InRange(LastOf(folder, manifest, "default") - LastOf(folder, manifest, "payments"), 0, 1);
    }

    // The keys take turns, so that all shards are written.
    private static int LastOf(BackupFolder folder, BackupManifest manifest, string keyspace) => manifest.Keyspaces
        .Single(one => one.Settings.Name == keyspace).Parts.SelectMany(part => folder.Read(part))
        .Max(static entry => int.Parse(entry.Value!.Value.Span, CultureInfo.InvariantCulture));

    private async Task OrderAsync()
    {
        orders++;
        await system.Client.Keyspace("default").PutAsync($"order/{orders % 8}", $"{orders}");
        await system.Client.Keyspace("payments").PutAsync($"payment/{orders % 8}", $"{orders}");
    }

    private async Task WhileOrderingAsync(Func<Task> backUp)
    {
        isWriting = true;
        var writing = Task.Run(async () =>
        {
            while (isWriting)
            {
                await OrderAsync();
                await Task.Delay(orders % 10 == 0 ? 1 : 0);
            }
        });
        try
        {
            await backUp();
        }
        finally
        {
            isWriting = false;
            await writing;
        }
    }

    private async Task CreateAsync(params string[] keyspaces)
    {
        var time = bench.Clock;
        using var spool = new Spool(Path.GetTempPath, static () => null);
        using var work = new ChainWork(
            new(system.Client, TimeSpan.FromMinutes(1), new(null, time), new(null, null, time), time, new()), bench.Bucket, spool, "tests");
        await work.BeginAsync(null, default);
        await ChainCreation.RunAsync(work, keyspaces, default);
        await Task.Delay(2);
    }

    // As if the writer had been killed between its uploads.
    private async Task CreateWithoutLastOrderAsync()
    {
        var before = bench.Objects.Keys.ToHashSet();
        await CreateAsync("default", "payments");
        var lost = bench.Objects.Keys.Except(before).Single(static name =>
            name.StartsWith("chains/default/", StringComparison.Ordinal) && name.EndsWith("-point", StringComparison.Ordinal));
        Assert.True(bench.Objects.TryRemove(lost, out _));
    }

    private async Task<DateTimeOffset[]> TimesOfAsync(string keyspace) =>
        [.. (await bench.Bucket.ListLogsAsync(keyspace, default)).SelectMany(static chain => chain.Points).Select(static one => one.At)];

    private Task<PointChoice> ChooseAsync(PointQuery query) =>
        ChainCatalog.ChooseAsync(bench.Bucket, query, new(null, notices.Add, TimeProvider.System), default);

    // Returns the number of the last payment.
    private async Task<int> RestoreAsync(PointQuery query)
    {
        using var temporary = new TemporaryFolder();
        var folder = new BackupFolder(temporary.Path);
        var manifest = await new ChainFetch(bench.Bucket, folder, new(null, null, TimeProvider.System))
            .RunAsync(await ChooseAsync(query), isAll: true, default);
        RequireOneInstant(folder, manifest);
        return LastOf(folder, manifest, "payments");
    }
}

using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Scheduling;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>A store in memory, and what tests do with its chains. Its lists have short pages, and the first one is empty.</summary>
internal sealed class ChainBench : IBackupStore
{
    public ChainBench() => Bucket = Open(this, 0);

    public Bucket Bucket { get; private set; }

    /// <summary>For writers that start from now on. Zero: the usual period.</summary>
    public TimeSpan UpkeepEvery { get; set; }

    /// <summary>For writers that start from now on. They repeat a request that times out.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>The name of the system, for writers that start from now on.</summary>
    public string ClusterId { get; set; } = "tests";

    /// <summary>For writers that start from now on, as if they had claimed it. Null: they find it in the bucket.</summary>
    public string? SystemId { get; set; }

    /// <summary>The writers' clock.</summary>
    public ShiftedClock Clock { get; } = new();

    public ConcurrentDictionary<string, (byte[] Content, DateTimeOffset At)> Objects { get; private init; } = [];

    /// <summary>The service's clock. It stands still, and differs from that of the writers.</summary>
    public DateTimeOffset Now { get; set; } = new(2001, 1, 1, 0, 0, 0, default);

    /// <summary>An object that is listed, but cannot be read.</summary>
    public string? Archived { get; set; }

    /// <summary>Called before each put and deletion.</summary>
    public Func<string, CancellationToken, Task> BeforeWrite { get; set; } = static (_, _) => Task.CompletedTask;

    public static Task UntilAsync(string what, Func<bool> isSo) =>
        Poll.UntilAsync(what, () => Task.FromResult(isSo()), static yes => yes, static _ => "no", TimeSpan.FromMinutes(1));

    /// <summary>The keys of a point, as text.</summary>
    public static async Task<(KeyspaceBackup Backup, ChainPoint Point, SortedDictionary<string, string> Keys)> FetchAsync(
        Bucket bucket, ChosenPoint chosen)
    {
        using var temporary = new TemporaryFolder();
        var folder = new BackupFolder(temporary.Path);
        var (point, backup) = await new ChainFetch(bucket, folder, new(null, null, TimeProvider.System)).FetchAsync(chosen, default);
        return (backup, point, new(
            backup.Parts.SelectMany(part => folder.Read(part)).ToDictionary(
                static one => Encoding.UTF8.GetString(one.Key.Span), static one => Encoding.UTF8.GetString(one.Value!.Value.Span)),
            StringComparer.Ordinal));
    }

    /// <summary>Each number stands for a key. The first one writes.</summary>
    public void UseKeys(params byte[] keys) => Bucket = Open(this, keys);

    public int Count(string part) => Objects.Keys.Count(name => name.Contains(part, StringComparison.Ordinal));

    /// <summary>What the bucket would have if all writers were killed now.</summary>
    public ChainBench Copy() => new() { Objects = new(Objects.ToArray()) };

    /// <summary>Copies the objects to a folder, for commands to read.</summary>
    public void CopyTo(string folder)
    {
        foreach (var (name, (content, _)) in Objects)
        {
            var file = Path.Combine(folder, name);
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllBytes(file, content);
        }
    }

    public int CountChainsWithPoints() => Objects.Keys.Where(static name => name.EndsWith("-point", StringComparison.Ordinal))
        .DistinctBy(static name => name.Split("/log/")[0]).Count();

    public Writer Start(IMultiDcClient client, BackupSettings? settings = null) => new(this, client, settings ?? new());

    /// <summary>Runs a writer until each keyspace has a new point, without consulting a clock.</summary>
    public async Task BackUpAsync(BusySystem source)
    {
        var known = Objects.Keys.ToHashSet();
        var keyspaces = (await source.ListKeyspacesAsync())!.Count;
        await using var writer = Start(source);
        await UntilAsync("new points", () => keyspaces == Objects.Keys.Except(known)
            .Where(static name => name.EndsWith("-point", StringComparison.Ordinal)).DistinctBy(static name => name.Split('/')[1]).Count());
    }

    public Task<ListedChain[]> ListAsync() => Bucket.ListLogsAsync("shop", default);

    /// <summary>Each point must be what the system had at its revisions, and the last one what it has now.</summary>
    public async Task RequireTruePointsAsync(BusySystem system)
    {
        SortedDictionary<string, string>? last = null;
        foreach (var point in (await ListAsync())
            .SelectMany(static one => one.Points, static (chain, point) => new ChosenPoint(chain, point))
            .OrderBy(static one => one.Segment.At))
        {
            (var backup, _, last) = await FetchAsync(Bucket, point);
            Assert.Equal(system.StateOf(backup.Revisions), last);
        }

        Assert.Equal(system.StateOf("shop"), last);
    }

    public async Task PutAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        await BeforeWrite(name, cancellationToken);
        Objects[name] = (content, Now);
    }

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) => name == Archived
        ? throw new BackupStoreException(403, "InvalidObjectState")
        : Task.FromResult<byte[]?>(Objects.GetValueOrDefault(name).Content);

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken)
    {
        StoreItem[] page =
        [
            .. Objects.ToArray().Where(one => one.Key.StartsWith(folder, StringComparison.Ordinal))
                .Select(one => one.Key[folder.Length..].Split('/') switch
                {
                    [var name] => new StoreItem(name, one.Value.At),
                    var names => new(names[0], null),
                })
                .Distinct().Where(one => string.CompareOrdinal(one.Name, continuation) > 0)
                .OrderBy(static one => one.Name, StringComparer.Ordinal).Take(3),
        ];
        return Task.FromResult<StorePage>(continuation is null ? new([], "!") : new(page, page.LastOrDefault()?.Name));
    }

    public async Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        await BeforeWrite(name, cancellationToken);
        Objects.TryRemove(name, out _);
    }

    void IDisposable.Dispose()
    {
        // Its objects outlast a client.
    }

    private static Bucket Open(IBackupStore store, params byte[] keys) => new(
        BackupAddress.Parse("s3://tests"), () => store, new([.. keys.Select(static key => Enumerable.Repeat(key, 32).ToArray())]),
        TimeProvider.System)
    {
        FirstPause = default,
    };

    internal sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }

    /// <summary>What a silo does while it holds the lock.</summary>
    internal sealed class Writer : IAsyncDisposable
    {
        private readonly CancellationTokenSource stop = new();
        private readonly BackupMonitor monitor;
        private readonly Task running;

        public Writer(ChainBench bench, IMultiDcClient client, BackupSettings settings)
        {
            (settings.To, settings.Encryption, settings.PointEvery) = ("unused", "none", "20ms");
            var (plan, time) = (BackupPlan.Read(settings, []) with { UpkeepEvery = bench.UpkeepEvery }, bench.Clock);
            monitor = new(plan, time, NullLogger.Instance);
            monitor.Work = Work = new(
                new(client, bench.RequestTimeout, new(null, time), new(null, null, time), time, new()), bench.Bucket,
                new(Path.GetTempPath, static () => null) { MaxMemoryBytes = 0 }, bench.ClusterId)
            {
                PointEvery = plan.PointEvery, Observer = monitor, LeadKeyspace = "shop",
            };
            running = Task.Run(async () =>
            {
                await Work.RepeatAsync(() => Work.BeginAsync(null, stop.Token), stop.Token);
                Work.SystemId = bench.SystemId ?? Work.SystemId;
                await new BackupSchedule(Work, plan).RunAsync(stop.Token);
            });
        }

        public ChainWork Work { get; }

        public BackupStatus Status => monitor.Status;

        /// <summary>Waits until the bucket has all that was written before.</summary>
        public async Task CatchUpAsync()
        {
            var now = DateTimeOffset.UtcNow;
            await await Task.WhenAny(running, UntilAsync("a point", () => DateTimeOffset.UtcNow - now is var waited
                && Status.Keyspaces is [_, ..] all && all.All(one => one.HasPoint && one.Age + TimeSpan.FromMilliseconds(2) < waited)));
        }

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
            Assert.Equal((0, 0, 2), (Work.Spool.Bytes, Work.AddOpenBytes(0), Work.Scans.CurrentCount));
            Work.Dispose();
            stop.Dispose();
        }
    }
}

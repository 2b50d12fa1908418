using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Snapshots;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Snapshots;

/// <summary>
/// Reads of one shard that take two seconds, while the key <c>k/m</c> is overwritten with up to 100 MiB a second. The shard has
/// <c>k/b</c>, <c>k/m</c> and <c>k/z</c> at first, and gets <c>k/a</c> after the first page. Its link carries 5 MiB a second.
/// </summary>
public sealed class LargeWritesTests
{
    private static readonly ScanRequest All = new(Bytes("k/"), null, 1, default);

    private readonly FakeTimeProvider time = new();

    [Fact]
    public async Task A_count_fetches_no_values()
    {
        using var shard = new BusyShard(time);
        var call = CallOf(All with { KeysOnly = true, CountsOnly = true });

        Assert.Equal(4, (await time.DriveAsync(() => SnapshotReader.CountAsync(shard, call, default))).Result);
        Assert.Equal(1, shard.Attempts);
    }

    [Theory]
    [InlineData(null, "k/c", "k/a=new k/b=old")]
    [InlineData("k/m", null, "k/z=old")]
    public async Task A_scan_fetches_no_changes_outside_its_range(string? after, string? before, string expected)
    {
        using var shard = new BusyShard(time);
        var keys = after is null ? All with { Before = Bytes(before!) } : All with { After = Bytes(after) };

        Assert.Equal(expected, await ScanAsync(shard, keys));
        Assert.Equal(1, shard.Attempts);
    }

    [Fact]
    public async Task A_scan_fetches_only_the_values_that_it_asks_for()
    {
        using var shard = new BusyShard(time);

        Assert.Equal("k/a=new k/b= k/m= k/z=", await ScanAsync(shard, All with { ValuesOnlyOf = Bytes("/a") }));
        Assert.Equal(1, shard.Attempts);
    }

    [Fact]
    public async Task A_silo_that_sends_all_changes_of_the_prefix_gives_the_same_results()
    {
        using var shard = new BusyShard(time) { IsOfFormerRelease = true };

        Assert.Equal("k/a=new k/b=old", await ScanAsync(shard, All with { Before = Bytes("k/c") }));
        Assert.Equal("k/a= k/b= k/m= k/z=", await ScanAsync(shard, All with { KeysOnly = true }));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private SnapshotCall CallOf(ScanRequest keys) => new(keys, TimeSpan.FromSeconds(5), time, static () => 0.5);

    private async Task<string> ScanAsync(BusyShard shard, ScanRequest keys)
    {
        var (entries, _) = await time.DriveAsync(() => SnapshotReader.ScanAsync(shard, CallOf(keys), default).ToArrayAsync().AsTask());
        return string.Join(' ', entries.Select(static entry => $"{entry.KeyText()}={entry.ValueText()}"));
    }

    private sealed class BusyShard : ISnapshotSource, IDisposable
    {
        private const int Megabyte = 1 << 20;

        private static readonly byte[] Large = new byte[Megabyte];

        private readonly FakeTimeProvider time;
        private readonly ITimer writer;
        private readonly ChangeHistory history = new();
        private ulong revision = 1;

        public BusyShard(FakeTimeProvider time)
        {
            this.time = time;
            history.BeginAt(new(revision));
            writer = time.CreateTimer(_ => Write(), null, TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(10));
        }

        /// <summary>It knows only the prefix of a watch. Its writes are small.</summary>
        public bool IsOfFormerRelease { get; init; }

        public int Attempts { get; private set; }

        public void Dispose() => writer.Dispose();

        public Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken) =>
            Task.FromResult(new KeyspaceDescriptor("shop", 1, []));

        public PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter)
        {
            Attempts++;
            return async (after, stop) =>
            {
                var page = history.Read(IsOfFormerRelease ? WatchFilter.Prefix(filter.Bytes) : filter, after!.Value, Megabyte);
                if (page.CompactedTo is { } oldest)
                {
                    throw new WatchCompactedException(keyspace.ShardAt(number), after.Value, oldest);
                }

                var bytes = page.Revisions.SelectMany(static one => one.Events).Sum(static change => change.Entry!.Value.Length);
                await Task.Delay(TimeSpan.FromMilliseconds(5 + (200.0 * bytes / Megabyte)), time, stop);
                return new(page.Revisions, page.UpTo, null, null);
            };
        }

        // The first page has the first key, and the second is slow and has the rest.
        public async Task<ScanReply> ReadPageAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest page, Revision? atLeast, CancellationToken cancellationToken)
        {
            string[] keys = revision < 10 ? ["k/b", "k/m", "k/z"] : ["k/a", "k/b", "k/m", "k/z"];
            KeyValueEntry[] entries =
            [
                .. from key in keys
                   where page.Covers(Bytes(key))
                   let value = page.NeedsValueOf(Bytes(key)) ? "old" : ""
                   select new KeyValueEntry(Bytes(key), Bytes(value), new(1), new(1), 1),
            ];
            if (atLeast is null)
            {
                return new([entries[0]], true, null, new(revision)) { LastTransaction = default(Revision) };
            }

            await Task.Delay(TimeSpan.FromSeconds(2), time, cancellationToken);
            return new(entries, false, null, new(revision)) { LastTransaction = default(Revision) };
        }

        public Task<ScanReply> LookAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("the shard has no transactions");

        private void Write()
        {
            revision++;
            var size = revision < 50 ? Megabyte / 4 : Megabyte;
            Change change = revision == 10
                ? new(new(revision), Bytes("k/a"), Bytes("new"), new(revision), 1, null)
                : new(new(revision), Bytes("k/m"), Large.AsMemory(0, IsOfFormerRelease ? 10 : size), new(1), 2, new Revision(1));
            history.Add([change], new(revision));
        }
    }
}

using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Snapshots;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Time;

namespace MultiDc.Client.Tests;

/// <summary>
/// A snapshot of one shard that answers as each test says. The scan finds the keys <c>a</c> and <c>c</c> at revision 10,
/// and the cut is at revision 20.
/// </summary>
public sealed class SnapshotReaderTests
{
    private readonly FakeTimeProvider time = new();
    private readonly Source source = new();

    [Fact]
    public async Task Each_key_gets_its_last_change_up_to_the_cut()
    {
        source.Changes = static _ => new([At(11, "b", "1"), At(12, "a", null), At(20, "b", "2"), At(21, "c", null)], new(21), null, null);
        var snapshot = await ReadAsync(new());

        Assert.Equal(["b=2", "c=scanned"], snapshot.Entries.Select(static entry => $"{entry.KeyText()}={entry.ValueText()}"));
        Assert.Equal(WatchToken.OfAllShards("shop", [new(20)]), snapshot.Token);
    }

    [Fact]
    public async Task A_replica_that_lags_is_asked_to_catch_up()
    {
        var hasCaughtUp = false;
        source.Changes = after =>
        {
            Assert.InRange(source.Polls, 0, 10);
            hasCaughtUp |= after.Value == 20;
            return hasCaughtUp ? new([At(19, "a", null)], new(20), null, null) : new([], new(15), null, null);
        };

        Assert.Equal("c", Assert.Single((await ReadAsync(new())).Entries).KeyText());
    }

    [Fact]
    public async Task Only_the_result_counts_towards_the_memory_limit()
    {
        source.Changes = static _ => new([At(11, "a", new('x', 1_000)), At(12, "a", null)], new(20), null, null);
        Assert.Single((await ReadAsync(new() { MaxBytes = 1_000 })).Entries);

        source.Changes = static _ => new([At(11, "a", new('x', 1_000))], new(20), null, null);
        var refusal = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => ReadAsync(new() { MaxBytes = 1_000 }));
        Assert.Equal(RejectionReason.LimitReached, refusal.Reason);
    }

    [Fact]
    public async Task It_starts_over_after_lost_history_and_after_a_split()
    {
        source.Changes = after => source.Attempts switch
        {
            1 => throw new WatchCompactedException(new("shop", 0), after, new(15)),
            2 => new([], after, null, new(RejectionReason.UnknownKeyspace, "split")) { IsDrained = true },
            _ => new([], new(20), null, null),
        };

        Assert.Equal(2, (await ReadAsync(new())).Entries.Count);
        Assert.Equal((3, 1), (source.Attempts, source.RingRefreshes));
    }

    [Fact]
    public async Task It_starts_over_only_until_the_timeout()
    {
        source.Changes = static after => throw new WatchCompactedException(new("shop", 0), after, new(15));
        var refusal = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => ReadAsync(new()));

        Assert.Equal(RejectionReason.Unavailable, refusal.Reason);
        Assert.Contains("shard shop/0 no longer had the changes", refusal.Message, StringComparison.Ordinal);
        Assert.InRange(source.Attempts, 5, 15);
    }

    private static KeyValueEntry Entry(string key, string value, ulong revision) =>
        new(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), new(1), new(revision), 1);

    private static WatchedRevision At(ulong revision, string key, string? value) =>
        new(new(revision), [new(Encoding.UTF8.GetBytes(key), value is null ? null : Entry(key, value, revision), null)]);

    private async Task<KeyspaceSnapshot> ReadAsync(SnapshotOptions options)
    {
        var call = new SnapshotCall(new(default, null, 100, default), TimeSpan.FromSeconds(5), time, static () => 0.5);
        return (await time.DriveAsync(() => SnapshotReader.ReadAsync(source, call, options, default), TimeSpan.FromMinutes(1))).Result;
    }

    private sealed class Source : ISnapshotSource
    {
        public Func<Revision, WatchReply> Changes { get; set; } = static _ => new([], new(20), null, null);

        public int Attempts { get; private set; }

        public int Polls { get; private set; }

        public int RingRefreshes { get; private set; }

        public Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken)
        {
            RingRefreshes += gone is null ? 0 : 1;
            return Task.FromResult(new KeyspaceDescriptor("shop", 1, []));
        }

        public PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter)
        {
            Attempts++;
            return (after, _) =>
            {
                Polls++;
                return Task.FromResult(after is { } revision ? Changes(revision) : new([], new(10), null, null));
            };
        }

        public Task<ScanReply> ReadPageAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest page, Revision? atLeast, CancellationToken cancellationToken) =>
            Task.FromResult(new ScanReply([Entry("a", "scanned", 1), Entry("c", "scanned", 2)], false, null, new(10)));

        public Task<ScanReply> LookAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken) =>
            Task.FromResult(new ScanReply([], false, null, new(20)) { UnchangedSince = new(20) });
    }
}

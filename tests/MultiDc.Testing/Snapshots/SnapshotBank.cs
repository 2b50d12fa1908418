using System.Diagnostics;
using System.Globalization;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Testing.Cluster;

namespace MultiDc.Testing.Snapshots;

/// <summary>
/// 1,000 keys under a prefix, in a keyspace with transactions. Transfers move money between them and rename some, so both the total and
/// the number of keys stay the same.
/// </summary>
public sealed class SnapshotBank : IAsyncDisposable
{
    /// <summary>The number of keys.</summary>
    public const int Keys = 1_000;

    /// <summary>The sum of their values.</summary>
    public const long Total = Accounts * Deposit;

    private const int Writers = 8;
    private const int Accounts = Keys - Writers;
    private const int Deposit = 100;
    private const int TransfersBetweenSnapshots = 10;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly MultiDcKeyspace keyspace;
    private readonly string prefix;
    private Task writing = Task.CompletedTask;
    private volatile bool isWriting;
    private int transfers;

    private SnapshotBank(MultiDcKeyspace keyspace, string prefix)
    {
        this.keyspace = keyspace.WithTimeout(Patience);
        this.prefix = prefix;
    }

    /// <summary>Creates the keys.</summary>
    public static async Task<SnapshotBank> OpenAsync(MultiDcKeyspace keyspace, string prefix)
    {
        var bank = new SnapshotBank(keyspace, prefix);
        var accounts = Enumerable.Range(0, Accounts).Select(number => (Key: $"{prefix}{number}", Value: Deposit));
        var badges = Enumerable.Range(0, Writers).Select(writer => (Key: bank.BadgeOf(writer, 0), Value: 0));
        foreach (var chunk in accounts.Concat(badges).Chunk(100))
        {
            await Task.WhenAll(chunk.Select(one => bank.keyspace.PutAsync(one.Key, $"{one.Value}")));
        }

        return bank;
    }

    /// <summary>Starts eight writers. Without them, <see cref="CheckSnapshotsAsync"/> makes transfers only between the snapshots.</summary>
    public void StartWriters()
    {
        isWriting = true;
        writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(async () =>
        {
            var random = new Random(writer);
            while (isWriting)
            {
                await TransferAsync(writer, random);

                // Calls in memory complete at once, and would keep the thread.
                await Task.Yield();
            }
        })));
    }

    /// <summary>
    /// Requires that each snapshot has the right total, and that a watch from its token leads to the next snapshot without a gap or a
    /// repetition. After the last one, the writers stop, and the watch must lead to the result of an ordinary scan.
    /// </summary>
    /// <returns>The median duration of a snapshot.</returns>
    public async Task<TimeSpan> CheckSnapshotsAsync(IMultiDcClient client, SnapshotOptions options, int count)
    {
        var reader = client.Keyspace(keyspace.Name).WithTimeout(Patience);
        var durations = new List<TimeSpan>();
        KeyspaceSnapshot? previous = null;
        for (var i = 0; i < count; i++)
        {
            var begunAt = Stopwatch.GetTimestamp();
            var snapshot = await reader.ReadSnapshotAsync(prefix, options);
            durations.Add(Stopwatch.GetElapsedTime(begunAt));

            RequireWhole(snapshot.Entries);
            if (previous is not null)
            {
                await FollowAsync(reader, previous, snapshot.Entries, snapshot.Token);
            }

            previous = snapshot;
            await WaitForTransfersAsync(seed: i);
        }

        await DisposeAsync();
        await FollowAsync(reader, previous!, await reader.ScanAsync(prefix).ToArrayAsync(), null);
        return durations.Order().ElementAt(count / 2);
    }

    /// <summary>Requires that scans in both directions have the right total, and that counts have the right number.</summary>
    public async Task CheckScansAsync(IMultiDcClient client, int count)
    {
        var reader = client.Keyspace(keyspace.Name).WithTimeout(Patience);
        for (var i = 0; i < count; i++)
        {
            var backwards = i % 2 == 1;
            var entries = await reader.ScanAsync(KeyInterval.OfPrefix(prefix), backwards).ToArrayAsync();
            RequireWhole(backwards ? [.. Enumerable.Reverse(entries)] : entries);
            Assert.Equal(Keys, await reader.CountAsync(prefix));
        }
    }

    /// <summary>Stops the writers.</summary>
    public async ValueTask DisposeAsync()
    {
        isWriting = false;
        await writing;
    }

    private static void RequireWhole(IReadOnlyList<KeyValueEntry> entries)
    {
        var keys = entries.Select(static entry => entry.KeyText()).ToArray();
        var total = entries.Sum(static entry => long.Parse(entry.Value.Span, CultureInfo.InvariantCulture));
        Assert.Equal((Keys, Total), (keys.Length, total));
        Assert.Equal(keys.Order(StringComparer.Ordinal), keys);
    }

    private string BadgeOf(int writer, int side) => $"{prefix}badge-{writer}-{side}";

    // Some transfers also rename the writer's badge. The condition fails if it has its other name.
    private async Task TransferAsync(int writer, Random random)
    {
        var (amount, side) = (random.Next(1, 1_000_000), random.Next(2));
        WriteOperation[] steps = [Do.Add($"{prefix}{random.Next(Accounts)}", -amount), Do.Add($"{prefix}{random.Next(Accounts)}", amount)];
        var batch = BatchOperation.Of([], steps);
        if (random.Next(4) == 0)
        {
            var (from, to) = (BadgeOf(writer, side), BadgeOf(writer, 1 - side));
            batch = BatchOperation.Of([When.Exists(from)], [.. steps, Do.Delete(from), Do.Put(to, "0")]);
        }

        if (await keyspace.Client.WriteAsync(keyspace.Name, batch, Patience) is AppliedBatch { Succeeded: true })
        {
            Interlocked.Increment(ref transfers);
        }
    }

    private async Task WaitForTransfersAsync(int seed)
    {
        var random = new Random(seed);
        var wanted = Volatile.Read(ref transfers) + TransfersBetweenSnapshots;
        for (var i = 0; !isWriting && i < TransfersBetweenSnapshots * 4; i++)
        {
            await TransferAsync(0, random);
        }

        await Poll.UntilAsync(
            "more transfers", () => Task.FromResult(Volatile.Read(ref transfers)), done => done >= wanted,
            static done => $"{done} are done", Patience);
    }

    private async Task FollowAsync(MultiDcKeyspace reader, KeyspaceSnapshot from, IReadOnlyList<KeyValueEntry> to, WatchToken? end)
    {
        var state = from.Entries.ToDictionary(static entry => entry.KeyText());
        var target = to.ToDictionary(static entry => entry.KeyText());
        var differing = state.Keys.Union(target.Keys).Where(Differs).ToHashSet();
        Assert.NotEmpty(differing);

        using var patience = new CancellationTokenSource(Patience);
        await foreach (var batch in reader.WatchPrefixAsync(prefix, WatchStart.After(from.Token), patience.Token))
        {
            var isBeyondEnd = end?.Contains(batch.Shard.Number, batch.Revision) == false;
            foreach (var change in isBeyondEnd ? [] : batch.Events)
            {
                var key = change.KeyText();
                Assert.Equal(state.GetValueOrDefault(key)?.ModifyRevision, change.PreviousRevision);
                state.Remove(key);
                if (change.Entry is { } entry)
                {
                    state.Add(key, entry);
                }

                differing.Remove(key);
                if (Differs(key))
                {
                    differing.Add(key);
                }
            }

            if (differing.Count == 0)
            {
                return;
            }
        }

        Assert.Fail("the watch has ended");

        bool Differs(string key) => Describe(state.GetValueOrDefault(key)) != Describe(target.GetValueOrDefault(key));

        static string? Describe(KeyValueEntry? entry) =>
            entry is null ? null : $"{entry.ValueText()} {entry.CreateRevision} {entry.ModifyRevision} {entry.Version}";
    }
}

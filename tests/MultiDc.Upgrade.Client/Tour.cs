using System.Text;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Client;

/// <summary>Uses the basic members of <see cref="IMultiDcClient"/>, its extensions and <see cref="MultiDcLocks"/> once each.</summary>
internal sealed class Tour(IMultiDcClient client)
{
    private const string Keyspace = "default";
    private const int Attempts = 20;
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(30);

    private readonly string tag = $"{{tour-{Guid.NewGuid():n}}}";

    public async Task RunAsync()
    {
        await WritesAndReadsAsync();
        await OperationsAsync();
        await LeasesAsync();
        await ScansAsync();
        await WatchesAsync();
        await LocksAsync();
        await KeyspacesAsync();
    }

    private async Task WritesAndReadsAsync()
    {
        var key = $"{tag}/text";
        Applied(await client.PutAsync(Keyspace, key, "one"));
        Equal("one", Value(await client.GetAsync(Keyspace, key)));
        Applied(await client.CompareAndSetAsync(Keyspace, key, "one", "two"));
        Equal(RejectionReason.PreconditionFailed, ((Rejected)await client.CompareAndSetAsync(Keyspace, key, "one", "three")).Reason);
        foreach (var level in new[] { ReadLevel.Linearizable, ReadLevel.LinearizableFollower, ReadLevel.BoundedStaleness(TimeSpan.FromMinutes(1)), ReadLevel.Local })
        {
            True(await client.GetAsync(Keyspace, key, level) is ReadServed, $"a read of level {level} is served");
        }

        var session = new ReadSession();
        var reader = client.InSession(session);
        Applied(await reader.PutAsync(Keyspace, key, "three"));
        Equal("three", Value(await client.InSession(new ReadSession(SessionToken.Parse(session.Token.ToString()))).GetAsync(Keyspace, key)));

        var bytes = Bytes($"{tag}/bytes");
        Applied(await client.PutAsync(Keyspace, bytes, new byte[] { 0, 255 }));
        Equal(2, ((ReadServed)await client.GetAsync(Keyspace, bytes)).Entry!.Value.Length);
        Applied(await client.CompareAndSetAsync(Keyspace, bytes, (ReadOnlyMemory<byte>?)new byte[] { 0, 255 }, new byte[] { 1 }));
        Applied(await client.DeleteAsync(Keyspace, bytes));
        Applied(await client.DeleteAsync(Keyspace, key));
        Equal(null, Value(await client.GetAsync(Keyspace, key)));
    }

    private async Task OperationsAsync()
    {
        var (number, text) = ($"{tag}/number", $"{tag}/appended");
        Equal(5, ((AppliedNumber)await client.AddAsync(Keyspace, number, 5)).Number);
        Equal(7, ((AppliedNumber)await client.MaxAsync(Keyspace, number, 7)).Number);
        Applied(await client.AppendAsync(Keyspace, text, "a"));
        Applied(await client.AppendAsync(Keyspace, Bytes(text), Bytes("b")));
        var batch = (AppliedBatch)await client.BatchAsync(
            Keyspace, [When.ValueEquals(text, "ab"), When.Exists(number), When.Absent($"{tag}/none")],
            [Do.Put($"{tag}/then", "1"), Do.Get(text), Do.Add(number, 1), Do.Max(number, 2), Do.Append(text, "c"), Do.Delete($"{tag}/then")], [Do.Get(number)]);
        True(batch.Succeeded && batch.Results.Length == 6, "the batch took its first branch");

        var guard = new Guard($"{tag}/guard", 2);
        Applied(await client.PutAsync(Keyspace, text, "guarded", guard));
        Equal(RejectionReason.FencingTokenStale, ((Rejected)await client.PutAsync(Keyspace, text, "late", guard with { Token = 1 })).Reason);
        Applied(await client.DeleteAsync(Keyspace, text, guard));
        Applied(await client.ForgetGuardAsync(Keyspace, text, guard));
        Applied(await client.WriteAsync(Keyspace, new PutOperation(Bytes(text), Bytes("raw"))));
    }

    private async Task LeasesAsync()
    {
        var key = $"{tag}/leased";
        var lease = Applied(await client.GrantLeaseAsync(Keyspace, key, Life)).LeaseOf();
        Applied(await client.PutAsync(Keyspace, key, "while it lives", lease));
        Applied(await client.KeepAliveAsync(Keyspace, key, [lease]));
        Equal(1, (await client.GetLeaseAsync(Keyspace, key, lease)).Lease!.Keys.Count);
        Applied(await client.RevokeLeaseAsync(Keyspace, key, lease));
        Equal(null, Value(await client.GetAsync(Keyspace, key)));
    }

    private async Task ScansAsync()
    {
        for (var i = 0; i < 3; i++)
        {
            Applied(await client.PutAsync(Keyspace, $"{tag}/scan/{i}", $"{i}"));
        }

        var found = new List<string>();
        await foreach (var entry in client.ScanAsync(Keyspace, $"{tag}/scan/"))
        {
            found.Add(entry.KeyText());
        }

        Equal(3, found.Count);
        var page = await client.ScanPageAsync(Keyspace, Bytes($"{tag}/scan/"), 2);
        var rest = await client.ScanPageAsync(Keyspace, Bytes($"{tag}/scan/"), 2, ScanToken.Parse(page.Next!.ToString()));
        Equal($"{tag}/scan/2", rest.Entries.Single().KeyText());
        Equal(2, (await client.ScanPageAfterAsync(Keyspace, Bytes($"{tag}/scan/"), 9, Bytes($"{tag}/scan/0"))).Entries.Count);
    }

    private async Task WatchesAsync()
    {
        var key = $"{tag}/watched";
        var begin = Applied(await client.PutAsync(Keyspace, key, "before")).Revision;
        Applied(await client.PutAsync(Keyspace, key, "after"));
        WatchToken? token = null;
        await foreach (var batch in client.WatchKeyAsync(Keyspace, key, WatchStart.After(begin)))
        {
            token = batch.Token;
            if (!batch.IsProgress)
            {
                Equal("after", batch.Events.Single().ValueText());
                break;
            }
        }

        Applied(await client.DeleteAsync(Keyspace, key));
        await foreach (var batch in client.WatchKeyAsync(Keyspace, key, WatchStart.After(WatchToken.Parse(token!.ToString()))))
        {
            if (!batch.IsProgress)
            {
                Equal(null, batch.Events.Single().ValueText());
                break;
            }
        }

        await foreach (var batch in client.WatchPrefixAsync(Keyspace, tag))
        {
            True(batch.IsProgress, "a watch from now on begins with a progress mark");
            break;
        }
    }

    private async Task LocksAsync()
    {
        using var locks = new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble);
        await using (var held = await locks.AcquireAsync(Keyspace, $"{tag}/lock", Life, "the tour"))
        {
            Equal(null, await locks.TryAcquireAsync(Keyspace, $"{tag}/lock", Life, TimeSpan.Zero));
            Equal("the tour", (await locks.GetHolderAsync(Keyspace, $"{tag}/lock"))!.Holder);
            Applied(await client.PutAsync(Keyspace, $"{tag}/protected", "by the lock", held.Guard));
            Applied(await held.ReleaseAsync());
            True(held.Lost.IsCancellationRequested, "a lock that was released is held no more");
        }

        await using (await locks.AcquireSemaphoreAsync(Keyspace, $"{tag}/semaphore", 2, Life))
        {
            await using var second = await locks.TryAcquireSemaphoreAsync(Keyspace, $"{tag}/semaphore", 2, Life, TimeSpan.FromSeconds(60));
            Equal(2, (await locks.GetSemaphoreHoldersAsync(Keyspace, $"{tag}/semaphore")).Count);
        }

        var election = locks.Election(Keyspace, $"{tag}/election", Life);
        await using var leadership = await election.CampaignAsync("the tour");
        Equal("the tour", (await election.GetLeaderAsync())!.Holder);
        await foreach (var leader in election.ObserveAsync())
        {
            Equal(leadership.Token, leader!.Token);
            break;
        }

        Applied(await leadership.ResignAsync());
    }

    private async Task KeyspacesAsync()
    {
        var name = $"tour-{Guid.NewGuid():n}"[..20];
        Applied(await SettledAsync(() => client.CreateKeyspaceAsync(name, 2)));
        Applied(await SettledAsync(() => client.AlterKeyspaceAsync(name, new KeyspaceChange { MaxValueBytes = 1000 })));
        await ListedAsync(name, 1000);
        Applied(await client.PutAsync(name, "key", "value"));
        True((await client.GetRingAsync()) is not null, "a ring is told");
        True((await client.GetStatusAsync()).Count > 0, "replicas tell of themselves");
        await DropAsync(name);
        var ranges = KeyspaceDescriptor.OfRanges($"{name}-ranges", [Bytes("m")]);
        Applied(await SettledAsync(() => client.CreateKeyspaceAsync(ranges)));
        await DropAsync(ranges.Name);
    }

    // A datacenter other than the one that made a change may answer, and learns of it a little later.
    private async Task ListedAsync(string name, int maxValueBytes)
    {
        for (var attempt = 1; ; attempt++)
        {
            var listed = (await client.ListKeyspacesAsync())?.SingleOrDefault(keyspace => keyspace.Name == name);
            if (listed?.MaxValueBytes == maxValueBytes)
            {
                return;
            }

            True(attempt < Attempts, $"keyspace {name} is listed with at most {maxValueBytes} bytes for a value: {listed}");
            await Task.Delay(TimeSpan.FromMilliseconds(500));
        }
    }

    // Not all shards may confirm it in time. Then its outcome is unknown, and the next attempt finds no such keyspace.
    private async Task DropAsync(string keyspace)
    {
        var first = await client.DropKeyspaceAsync(keyspace);
        var last = first is Applied ? first : await SettledAsync(() => client.DropKeyspaceAsync(keyspace));
        var isGone = first is Unknown && last is Rejected { Reason: RejectionReason.UnknownKeyspace };
        True(last is Applied || isGone, $"a keyspace is dropped: {first}; {last}");
    }

    // A change of the ring is rightly unknown, or refused for now, while the ring's shard elects a leader or a silo stands still.
    private static async Task<WriteResult> SettledAsync(Func<Task<WriteResult>> change)
    {
        for (var attempt = 1; ; attempt++)
        {
            var outcome = await change();
            if (attempt == Attempts
                || outcome is not (Unknown or Rejected { Reason: RejectionReason.Unavailable or RejectionReason.Overloaded }))
            {
                return outcome;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500));
        }
    }

    private static ReadOnlyMemory<byte> Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string? Value(ReadResult result) => result is ReadServed served ? served.Entry?.ValueText() : throw new TourException($"a read was refused: {result}");

    private static Applied Applied(WriteResult result) => result as Applied ?? throw new TourException($"a write was not applied: {result}");

    private static void Equal<T>(T expected, T actual) => True(EqualityComparer<T>.Default.Equals(expected, actual), $"{expected} is the answer, and not {actual}");

    private static void True(bool holds, string what)
    {
        if (!holds)
        {
            throw new TourException($"not so: {what}");
        }
    }
}

/// <summary>A member did not do what it promises.</summary>
internal sealed class TourException(string message) : Exception(message);

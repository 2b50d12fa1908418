using System.Text;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.TestingHost.Tests;

/// <summary>Calls of every kind, with the answers that a system must give. In memory and in a cluster they are the same.</summary>
internal static class Conversation
{
    public static async Task HaveAsync(IMultiDcClient client)
    {
        await WritesAndReadsAsync(client);
        await ScansAndWatchesAsync(client);
        await RefusalsAsync(client);
        await KeyspacesAsync(client);
    }

    private static async Task WritesAndReadsAsync(IMultiDcClient client)
    {
        var put = Assert.IsType<Applied>(await client.PutAsync("default", "{a}/1", "one"));
        Assert.True(put.Revision.Value > uint.MaxValue, "revisions are large");
        ReadLevel[] levels = [ReadLevel.Linearizable, ReadLevel.LinearizableFollower, ReadLevel.Session(new())];
        foreach (var level in levels.Append(ReadLevel.BoundedStaleness(TimeSpan.FromHours(1))).Append(ReadLevel.Local))
        {
            Assert.Equal(level.Kind, Assert.IsType<ReadServed>(await client.GetAsync("default", "{a}/1", level)).Level);
        }

        Is(RejectionReason.PreconditionFailed, await client.CompareAndSetAsync("default", "{a}/1", null, "again"));
        Is(RejectionReason.NotAnInteger, await client.AddAsync("default", "{a}/1", 1));
        Is(RejectionReason.LeaseNotFound, await client.PutAsync("default", "{a}/1", "x", new LeaseId(1)));
        var batch = await client.BatchAsync(
            "default", [When.ModifiedAt("{a}/1", put.Revision)], [Do.Append("{a}/1", "+"), Do.Add("{a}/2", 2)]);
        Assert.True(Assert.IsType<AppliedBatch>(batch).Succeeded);
        Assert.Equal(("one+", "2"), (await client.ValueAsync("{a}/1"), await client.ValueAsync("{a}/2")));
    }

    private static async Task ScansAndWatchesAsync(IMultiDcClient client)
    {
        await using var watch = client.WatchPrefixAsync("default", "s/").GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        string[] keys = [.. Enumerable.Range(10, 12).Select(static number => $"s/{number}")];
        foreach (var key in keys)
        {
            await client.PutAsync("default", key, "v");
            Assert.Equal($"{key}=v", await watch.NextChangeAsync());
        }

        var all = KeyInterval.OfPrefix("s/");
        Assert.Equal(keys, await client.ScanAsync("default", "s/").Select(static entry => entry.KeyText()).ToArrayAsync());
        Assert.Equal(keys[^1], (await client.ScanRangeAsync("default", all, backwards: true).FirstAsync()).KeyText());
        Assert.Equal(5, (await client.ScanPageAsync("default", Encoding.UTF8.GetBytes("s/"), 5)).Entries.Count);
        await client.DeleteRangeAsync("default", KeyInterval.Between("s/10", "s/15"));
        Assert.Equal(7, await client.CountAsync("default", all));

        var foreign = client.WatchKeyAsync("default", "s/10", WatchStart.After(new Revision(1UL << 53)));
        var refused = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => foreign.FirstAsync().AsTask());
        Assert.Equal(RejectionReason.InvalidArgument, refused.Reason);
    }

    private static async Task RefusalsAsync(IMultiDcClient client)
    {
        Is(RejectionReason.UnknownKeyspace, await client.PutAsync("defualt", "k", "v"));
        Is(RejectionReason.InvalidArgument, await client.PutAsync("default", new string('k', KeyLimits.MaxKeyBytes + 1), "v"));
        Is(RejectionReason.InvalidArgument, await client.PutAsync("default", "k", new string('v', KeyLimits.MaxValueBytes + 1)));
        var ofManyShards = Enumerable.Range(0, 20).Select(static i => Do.Delete($"{i}"));
        Is(RejectionReason.InvalidArgument, await client.BatchAsync("default", [], ofManyShards, [Do.Get("0")]));
        Is(RejectionReason.InvalidArgument, await client.CreateKeyspaceAsync("multidc.mine", 1));
        Is(RejectionReason.UnknownDatacenter, await client.CreateKeyspaceAsync(new KeyspaceDescriptor("far", 1, [new("mars")])));
        Is(RejectionReason.InvalidArgument, await client.CreateKeyspaceAsync("default", 77));
        Is(RejectionReason.InvalidArgument, await client.DropKeyspaceAsync("default"));
        Is(RejectionReason.UnknownKeyspace, await client.DropKeyspaceAsync("none"));
        Is(RejectionReason.UnknownKeyspace, await client.AlterKeyspaceAsync("none", new() { MaxValueBytes = 1 }));
    }

    private static async Task KeyspacesAsync(IMultiDcClient client)
    {
        Assert.IsType<Applied>(await client.CreateKeyspaceAsync("orders", 1));
        var before = Assert.IsType<Applied>(await client.PutAsync("orders", "k", "long"));
        Assert.Null(await client.ValueAsync("k"));
        Assert.IsType<Applied>(await client.AlterKeyspaceAsync("orders", new() { MaxValueBytes = 2 }));
        Is(RejectionReason.InvalidArgument, await client.PutAsync("orders", "k", "long"));
        await using var watch = client.WatchKeyAsync("orders", "k").GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());

        Assert.IsNotType<Rejected>(await client.DropKeyspaceAsync("orders"));
        var ended = await Assert.ThrowsAsync<MultiDcUnavailableException>(watch.NextChangeAsync);
        Assert.Equal(RejectionReason.UnknownKeyspace, ended.Reason);
        Assert.IsType<Applied>(await client.CreateKeyspaceAsync("orders", 1));
        var after = Assert.IsType<Applied>(await client.CompareAndSetAsync("orders", "k", null, "new"));
        Assert.True(after.Revision.Value > before.Revision.Value, "revisions never go back");

        // Both keyspaces can be restored, one at a time. Erasing is a separate step.
        Is(RejectionReason.PreconditionFailed, await client.RestoreKeyspaceAsync("orders"));
        Assert.IsNotType<Rejected>(await client.DropKeyspaceAsync("orders"));
        Is(RejectionReason.PreconditionFailed, await client.EraseKeyspaceAsync("orders"));
        var second = (await client.GetRingAsync())!.DroppedKeyspaces.Last(static one => one.Keyspace.Name == "orders");
        Assert.IsType<Applied>(await client.EraseKeyspaceAsync("orders", second.DroppedIn));
        Assert.IsType<Applied>(await client.RestoreKeyspaceAsync("orders"));
        Is(RejectionReason.UnknownKeyspace, await client.EraseKeyspaceAsync("orders"));

        // Each silo refuses the keyspace until it has learned of the restore.
        var read = await client.GetAsync("orders", "k");
        for (var attempt = 1; read is ReadRejected && attempt < 600; attempt++)
        {
            await Task.Delay(100);
            read = await client.GetAsync("orders", "k");
        }

        Assert.Equal("long", Assert.IsType<ReadServed>(read).Entry!.ValueText());
    }

    private static void Is(RejectionReason reason, WriteResult result) => Assert.Equal(reason, Assert.IsType<Rejected>(result).Reason);
}

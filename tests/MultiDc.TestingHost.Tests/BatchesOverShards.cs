using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.TestingHost.Tests;

/// <summary>Batches over two shards, with the answers that a system must give. In memory and in a cluster they are the same.</summary>
internal static class BatchesOverShards
{
    public static async Task TryAsync(IMultiDcClient client)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(client, "batches/");
        var data = client.Keyspace("default").WithTimeout(TransactionWorkloads.Patience);
        var batch = await data.BatchAsync([When.Absent(here)], [Do.Add(there, 5), Do.Add(here, 7), Do.Get(there), Do.Add(there, 1)]);
        Assert.Equal(["5", "7", "5", "6"], batch.Results.Select(static result => result.Entry?.ValueText() ?? $"{result.Number}"));

        // Each of the two is once the decider's fault, and once a participant's.
        foreach (var (one, other) in new[] { (here, there), (there, here) })
        {
            Assert.False((await data.BatchAsync([When.Absent(one)], [Do.Delete(one), Do.Delete(other)])).Succeeded);
            await RefusedAsync(RejectionReason.NotAnInteger, Do.Delete(other), Do.Put(one, "text"), Do.Add(one, 1));
            await RefusedAsync(RejectionReason.OutOfRange, Do.Delete(other), Do.Add(one, long.MaxValue));
            await RefusedAsync(RejectionReason.OutOfRange, Do.Delete(other), Do.Put(one, new string('v', 70_000)), Do.Get(one));

            var guard = new Guard($"{one}/lock", 2);
            await data.WithGuard(guard).TransactAsync(async tx => tx.Put($"{one}/copy", $"{await tx.GetNumberAsync(other)}"));
            var stale = await Assert.ThrowsAsync<MultiDcRejectedException>(
                () => data.WithGuard(new($"{one}/lock", 1)).TransactAsync(async tx =>
                {
                    tx.Add(one, await tx.GetNumberAsync(other));
                    tx.Delete(other);
                }));
            Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);
        }

        var entries = await data.GetManyAsync([here, there, $"{here}/copy", $"{there}/copy"]);
        Assert.Equal(["7", "6", "6", "7"], entries.Select(static entry => entry?.ValueText()));

        async Task RefusedAsync(RejectionReason reason, params WriteOperation[] steps) =>
            Assert.Equal(reason, (await Assert.ThrowsAsync<MultiDcRejectedException>(() => data.BatchAsync(steps))).Reason);
    }
}

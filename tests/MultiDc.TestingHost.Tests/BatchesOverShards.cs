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

        var large = new string('v', 70_000);

        // Each of the two is once the decider's fault, and once a participant's.
        foreach (var (one, other) in new[] { (here, there), (there, here) })
        {
            Assert.False((await data.BatchAsync([When.Absent(one)], [Do.Delete(one), Do.Delete(other)])).Succeeded);
            await RefusedAsync(RejectionReason.NotAnInteger, "decimal text", Do.Delete(other), Do.Put(one, "text"), Do.Add(one, 1));
            await RefusedAsync(RejectionReason.OutOfRange, "64 bits", Do.Delete(other), Do.Add(one, long.MaxValue));
            await RefusedAsync(RejectionReason.OutOfRange, "65536 bytes", Do.Add(other, 1), Do.Put(one, large), Do.Get(one));
            await RefusedAsync(RejectionReason.OutOfRange, "64 bits", Do.Add(other, 1), Do.Add(one, long.MaxValue));

            var guard = new Guard($"own tokens {one == here}", 2);
            await data.WithGuard(guard).TransactAsync(async tx => tx.Put($"{one}/copy", $"{await tx.GetNumberAsync(other)}"));
            var stale = await Assert.ThrowsAsync<MultiDcRejectedException>(
                () => data.WithGuard(guard with { Token = 1 }).TransactAsync(async tx =>
                {
                    tx.Add(one, await tx.GetNumberAsync(other));
                    tx.Delete(other);
                }));
            Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);

            // One shard that has seen a greater token is enough, wherever its key is in the batch. That also precedes a failed condition.
            await data.WithGuard(guard with { Token = 3 }).DeleteAsync($"{one}/none");
            foreach (var condition in new[] { When.Exists(other), When.Absent(other) })
            {
                stale = await Assert.ThrowsAsync<MultiDcRejectedException>(
                    () => data.WithGuard(guard).BatchAsync([condition], [Do.Delete(other), Do.Delete(one)]));
                Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);
            }
        }

        var entries = await data.GetManyAsync([here, there, $"{here}/copy", $"{there}/copy"]);
        Assert.Equal(["7", "6", "6", "7"], entries.Select(static entry => entry?.ValueText()));

        async Task RefusedAsync(RejectionReason reason, string end, params WriteOperation[] steps)
        {
            var rejected = Assert.IsType<Rejected>(await client.BatchAsync("default", null, steps, timeout: TransactionWorkloads.Patience));
            Assert.Equal(reason, rejected.Reason);
            Assert.EndsWith(end, rejected.Detail, StringComparison.Ordinal);
        }
    }
}

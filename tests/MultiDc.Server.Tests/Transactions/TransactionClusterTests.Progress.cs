using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using static MultiDc.Server.Tests.Transactions.HeldCluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>Transactions between far datacenters, and on busy counters.</summary>
public sealed partial class TransactionClusterTests
{
    [Fact]
    public async Task A_batch_commits_although_its_prepares_take_two_long_round_trips()
    {
        shared.PrepareDelay = TimeSpan.FromMilliseconds(650);
        try
        {
            await CommitAsync(Do.Add("a/slow", 1), Do.Add("z/slow", 1));
        }
        finally
        {
            shared.PrepareDelay = TimeSpan.Zero;
        }

        Assert.Equal("1", await ValueAsync("z/slow"));
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task Each_datacenter_commits_with_round_trips_of_400_ms_and_default_limits()
    {
        await CreateAsync("far");
        Array.ForEach([("dc1", "dc2"), ("dc1", "dc3"), ("dc2", "dc3")],
            pair => Cluster.Delay(pair.Item1, pair.Item2, TimeSpan.FromMilliseconds(200)));
        try
        {
            for (var round = 0; round < 3; round++)
            {
                var results = await Task.WhenAll(Cluster.Clients.Select(client => client.Value.BatchAsync(
                    "far", null, Enumerable.Range(0, 24).Select(key => Do.Add($"{client.Key}/{round}/{key}", 1)),
                    timeout: new MultiDcClientOptions().DefaultTimeout)));
                Assert.All(results, static result => Assert.True(result is AppliedBatch, $"{result}"));
            }
        }
        finally
        {
            Cluster.Heal();
        }
    }

    [Theory]
    [InlineData("z/one")]
    [InlineData("m/two", "z/two")]
    public async Task Adds_without_a_read_do_not_abort_each_other(params string[] counters)
    {
        using var attempts = new MeterReadings(
            [.. Cluster.Silos.Select(static silo => silo.Services.GetRequiredService<Basics.ReplicaMetrics>().TransactionAttempts)]);
        var terms = await TermsAsync();
        await AddTogetherAsync(Bank, tasks: 20, _ => counters, Patience);

        // After an election, batches meet the intents of their own earlier attempts.
        Assert.InRange(attempts.Sum, 60, await TermsAsync() == terms ? 300 : int.MaxValue);

        async Task<string> TermsAsync() =>
            string.Join(' ', (await Cluster.WaitUntilAllRunAsync()).Select(static status => $"{status.Replica}:{status.Term}").Order());
    }

    [Theory]
    [Trait("Tier", "long")]
    [InlineData("one", "sum")]
    [InlineData("two", "sum", "count")]
    [InlineData("own", "sum", "user/#")]
    public async Task Two_hundred_tasks_add_three_times(string keyspace, params string[] counters)
    {
        // A second counter is written one at a time, so the time depends on the machine.
        await CreateAsync(keyspace);
        await AddTogetherAsync(
            keyspace, tasks: 200, task => [.. counters.Select(key => key.Replace("#", $"{task}", StringComparison.Ordinal))],
            counters.Length == 1 ? new MultiDcClientOptions().DefaultTimeout : Patience);
    }

    private async Task CreateAsync(string keyspace)
    {
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(keyspace, 8, []) { HasTransactions = true });
        await Cluster.WaitUntilAllRunAsync();
    }

    private async Task AddTogetherAsync(string keyspace, int tasks, Func<int, string[]> countersOf, TimeSpan timeout)
    {
        var results = new WriteResult[3 * tasks];
        await Task.WhenAll(Enumerable.Range(0, tasks).Select(async task =>
        {
            for (var at = task; at < results.Length; at += tasks)
            {
                results[at] = await Client.TransactAsync(keyspace, tx =>
                {
                    Array.ForEach(countersOf(task), key => tx.Add(key, 1));
                    tx.Put($"a/added/{at}", "v");
                    tx.Put($"m/added/{at}", "v");
                    return Task.CompletedTask;
                }, timeout);
            }
        }));
        var failed = Array.FindAll(results, static result => result is not Applied);
        Assert.True(failed.Length == 0, $"{failed.Length} of {results.Length} failed: {failed.FirstOrDefault()}");
        Assert.Equal(results.Length, await Client.Keyspace(keyspace).WithTimeout(Patience).GetNumberAsync(countersOf(0)[0]));
    }
}

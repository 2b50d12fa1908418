namespace MultiDc.Registers.Tests;

/// <summary>Registers without silos. The client is the real one, so its refusals are tested here.</summary>
public sealed class InMemoryTests : IDisposable
{
    private static readonly TimeSpan Guard = TimeSpan.FromSeconds(30);

    private readonly InMemoryMultiDc multiDc = new();

    private IMultiDcClient Client => multiDc.Client;

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public async Task Registers_serve_until_they_are_dropped_and_new_ones_are_empty()
    {
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")));
        var flags = Client.Keyspace("flags");
        await flags.PutAsync("primary", "pg1");
        Assert.IsType<Rejected>(await Client.CompareAndSetAsync("flags", "primary", "pg0", "pg2"));
        Assert.Equal("pg1", await flags.GetStringAsync("primary"));
        Assert.Equal(5, Assert.IsType<AppliedNumber>(await Client.AddAsync("flags", "counter", 5)).Number);

        Assert.IsType<Applied>(await Client.DropKeyspaceAsync("flags"));
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")));
        Assert.Null(await flags.GetStringAsync("primary"));
    }

    [Fact]
    public async Task What_registers_lack_is_refused_at_once()
    {
        await Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags"));
        var (key, all) = ("k"u8.ToArray(), KeyInterval.All);
        await ThrowsAsync("scans", async () => await Client.ScanAsync("flags", key).ToArrayAsync());
        await ThrowsAsync("counts", () => Client.CountAsync("flags", all));
        await ThrowsAsync("watches", async () => await Client.WatchAsync("flags", WatchFilter.Prefix(key), WatchStart.Now).FirstAsync());
        await ThrowsAsync("locks", () => multiDc.Locks.AcquireAsync("flags", "k", TimeSpan.FromMinutes(1)).WaitAsync(Guard));
        Refuses("scans", (await Client.ScanPageAsync("flags", key, 10)).Rejection);
        Refuses("deletions of ranges", (await Client.DeleteRangeAsync("flags", all)).Refusal);
        Refuses("leases", (await Client.GetLeaseAsync("flags", key, new(1))).Rejection);
        Rejects("leases", await Client.GrantLeaseAsync("flags", "k", TimeSpan.FromMinutes(1)));
        Rejects("times to live", await Client.WriteAsync("flags", new ExpiringAddOperation(key, 1, new(TimeSpan.FromMinutes(1)))));

        static async Task ThrowsAsync(string lack, Func<Task> call)
        {
            var exception = await Assert.ThrowsAsync<MultiDcUnavailableException>(call);
            Refuses(lack, new(exception.Reason, exception.Message));
        }

        static void Rejects(string lack, WriteResult result) =>
            Refuses(lack, result is Rejected rejected ? new(rejected.Reason, rejected.Detail) : null);

        static void Refuses(string lack, ReadRejected? refusal)
        {
            Assert.Equal(RejectionReason.InvalidArgument, refusal?.Reason);
            Assert.Matches($"has registers, which have no [^:]*{lack}", refusal!.Detail);
        }
    }
}

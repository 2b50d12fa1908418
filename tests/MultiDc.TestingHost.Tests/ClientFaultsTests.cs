using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.TestingHost.Tests;

public sealed class ClientFaultsTests : IDisposable
{
    private readonly InMemoryMultiDc multiDc = new();

    private IMultiDcClient Client => multiDc.Client;

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public async Task Each_fault_hits_one_write_and_only_a_lost_answer_is_applied()
    {
        multiDc.Faults.NextWrites(WriteFault.AnswerLost, WriteFault.RequestLost, WriteFault.Reject(RejectionReason.Overloaded));

        Assert.IsType<Unknown>(await Client.AddAsync("default", "n", 1));
        Assert.IsType<Unknown>(await Client.AddAsync("default", "n", 10));
        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(await Client.AddAsync("default", "n", 100)).Reason);
        Assert.IsType<AppliedNumber>(await Client.AddAsync("default", "n", 1000));

        Assert.Equal("1001", await Client.ValueAsync("n"));
    }

    [Fact]
    public async Task A_late_write_overtakes_nothing_and_lands_after_the_next_one()
    {
        multiDc.Faults.NextWrites(WriteFault.Late);

        Assert.IsType<Unknown>(await Client.PutAsync("default", "k", "late"));
        Assert.Null(await Client.ValueAsync("k"));
        await Client.PutAsync("default", "k", "next");

        Assert.Equal("late", await Client.ValueAsync("k"));
    }

    [Fact]
    public async Task A_put_with_a_time_to_live_is_one_write_also_in_a_session()
    {
        var seen = new List<WriteOperation>();
        multiDc.Faults.OnWrite = (_, operation) =>
        {
            seen.Add(operation);
            return WriteFault.AnswerLost;
        };

        Assert.IsType<Unknown>(await Client.InSession(new()).PutAsync("default", "k", "v", new TimeToLive(TimeSpan.FromHours(1))));

        Assert.IsType<ExpiringPutOperation>(Assert.Single(seen));
        Assert.Equal("v", await Client.ValueAsync("k"));
    }

    [Fact]
    public async Task A_custom_fault_lets_a_rival_write_first()
    {
        multiDc.Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await multiDc.CreateClient().PutAsync("default", "k", "rival");
            return await send();
        }));

        var result = await Client.CompareAndSetAsync("default", "k", null, "mine");

        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(result).Reason);
    }

    [Fact]
    public async Task Reads_of_every_kind_can_be_rejected()
    {
        const RejectionReason Reason = RejectionReason.AccessDenied;
        multiDc.Faults.NextReads(Enumerable.Repeat(Reason, 6));

        Assert.Equal(Reason, Assert.IsType<ReadRejected>(await Client.GetAsync("default", "k")).Reason);
        Assert.Equal(Reason, Assert.IsType<ReadRejected>(await Client.GetAsync("default", "k", ReadLevel.Local)).Reason);
        Assert.Equal(Reason, (await Client.GetLeaseAsync("default", "k", new LeaseId(1))).Rejection?.Reason);
        Assert.Equal(Reason, (await Client.ScanPageAsync("default", default, 1)).Rejection?.Reason);
        await Assert.ThrowsAsync<MultiDcUnavailableException>(() => Client.ScanAsync("default", "").ToListAsync().AsTask());
        await Assert.ThrowsAsync<MultiDcUnavailableException>(() => Client.CountAsync("default", KeyInterval.All));
        Assert.Null(await Client.ValueAsync("k"));

        multiDc.Faults.OnRead = static (_, key) => key.Span.SequenceEqual("secret"u8) ? Reason : null;
        Assert.Null(await Client.ValueAsync("k"));
        await Assert.ThrowsAsync<MultiDcUnavailableException>(() => Client.WatchKeyAsync("default", "secret").FirstAsync().AsTask());
    }

    [Fact]
    public async Task An_outage_hits_one_client_and_its_watch_misses_nothing()
    {
        await using var watch = Client.WatchKeyAsync("default", "k").GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        multiDc.Faults.IsUnavailable = true;

        Assert.Equal(RejectionReason.Unavailable, Assert.IsType<Rejected>(await Client.PutAsync("default", "k", "mine")).Reason);
        Assert.IsType<ReadRejected>(await Client.GetAsync("default", "k"));
        Assert.IsType<Rejected>(await Client.CreateKeyspaceAsync("other", 1));
        Assert.Null(await Client.GetRingAsync());
        await Assert.ThrowsAsync<MultiDcUnavailableException>(
            () => Client.WatchKeyAsync("default", "k", timeout: TimeSpan.FromHours(1)).FirstAsync().AsTask());
        Assert.IsType<Applied>(await multiDc.CreateClient().PutAsync("default", "k", "theirs"));
        var next = watch.NextChangeAsync();
        Assert.False(next.IsCompleted);

        multiDc.Faults.IsUnavailable = false;
        Assert.Equal("k=theirs", await next);
    }

    // A call that is only forwarded would bypass the faults.
    [Fact]
    public void The_client_with_faults_overrides_every_call_of_the_interface()
    {
        var map = Client.GetType().GetInterfaceMap(typeof(IMultiDcClient));

        var calls = map.TargetMethods.Where(static method => method.Name.EndsWith("Async", StringComparison.Ordinal));

        Assert.Equal([Client.GetType()], calls.Select(static method => method.DeclaringType).Distinct());
    }
}

using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Bulk;

namespace MultiDc.Server.Tests.Bulk;

public sealed class BulkCallTests
{
    private const int Limit = 32_000;

    private readonly CallTraffic traffic = new();

    [Fact]
    public void Small_writes_pass_large_ones_until_they_are_many_and_lease_renewals_always_do()
    {
        var small = new CallLoad(CallKind.Write, 1000, default);
        Assert.True(traffic.Begin(small with { RequestBytes = 256_000 }, Limit).IsBulk);
        Assert.Equal(32, Enumerable.Range(0, 100).Count(_ => !traffic.Begin(small, Limit).IsBulk));
        Assert.False(traffic.Begin(small with { HasPriority = true }, Limit).IsBulk);
    }

    [Fact]
    public void A_load_of_registers_is_bulk_data_for_clients_and_for_proposers()
    {
        object?[] write = ["flags", new PutOperation(new byte[1], new byte[20_000]), TimeSpan.FromSeconds(1)];
        object?[] accept = [new ReadOnlyMemory<byte>([1]), new byte[20_000], default(Basics.SiloCredential)];
        Assert.False(traffic.Begin(CallLoad.Of(write)!.Value, Limit).IsBulk);
        Assert.True(traffic.Begin(CallLoad.Of(accept)!.Value, Limit).IsBulk);
        Assert.IsType<Rejected>(CallLoad.Refuse(write, new(RejectionReason.Overloaded, "")));
    }

    [Theory]
    [InlineData(0, true, 100, false)]
    [InlineData(1, false, 500_000, true)]
    public void The_last_page_predicts_the_next(int prefixBytes, bool isFirstBulk, long pageBytes, bool isNextBulk)
    {
        var scan = CallLoad.Of([new ScanRequest(new byte[prefixBytes], null, 1000, default)])!.Value;
        var first = traffic.Begin(scan, Limit);
        traffic.End(first, pageBytes);
        Assert.Equal(isFirstBulk, first.IsBulk);
        Assert.Equal(isNextBulk, traffic.Begin(scan, Limit).IsBulk);
    }

    [Fact]
    public async Task A_request_waits_until_the_last_has_arrived_and_is_never_sent_after_its_refusal()
    {
        var time = new FakeTimeProvider();
        var window = new CallWindow(time);
        var ping = new TaskCompletionSource();
        var sent = new List<int>();
        var calls = Enumerable.Range(1, 3).Select(number => window.TryBeginAsync(256_000, TimeSpan.FromSeconds(number), false, () =>
        {
            sent.Add(number);
            return new TaskCompletionSource<int>().Task;
        }, () => ping.Task)).ToArray();
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(await calls[1]);
        ping.SetResult();
        Assert.NotNull(await calls[2]);
        Assert.Equal([1, 3], sent);
    }
}

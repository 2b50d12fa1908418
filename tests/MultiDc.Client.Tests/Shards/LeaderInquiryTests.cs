using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

/// <summary>All times are those of a fake clock.</summary>
public sealed class LeaderInquiryTests : IDisposable
{
    private static readonly PutOperation Put = new("k"u8.ToArray(), "v"u8.ToArray());
    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouterOptions options = new();
    private readonly ShardRouter router;

    public LeaderInquiryTests() => router = new(world, options, time, static () => 0.5, NullLogger<ShardRouter>.Instance);

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_write_goes_to_the_successor_of_a_silent_leader_with_the_same_number_before_its_attempt_ends()
    {
        world.Write = static (at, _) => at == A ? Never<WriteResult>() : Task.FromResult<WriteResult>(new Applied(new(9)));
        world.Status = static _ => Naming(C);
        var (result, took) = await time.DriveAsync(WriteAsync);
        Assert.IsType<Applied>(result);
        Assert.Equal([A, C], world.Writes.Select(static write => write.At));
        Assert.Single(world.Writes.Select(static write => (write.Request.Session, write.Request.Sequence)).Distinct());
        Assert.InRange(took, options.AttemptTimeout / 4, options.AttemptTimeout * 0.75);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_transaction_does_not_wait_out_its_long_attempt_if_the_leader_or_the_gateway_changes(bool isGateway)
    {
        using var nextConnection = new CancellationTokenSource();
        var sentAt = 0L;
        world.Write = (_, _) =>
        {
            if (world.Writes.Count > 1)
            {
                return Task.FromResult<WriteResult>(new Applied(new(9)));
            }

            sentAt = time.GetTimestamp();
            world.Lost[A] = isGateway ? nextConnection.Token : default;
            return Never<WriteResult>();
        };
        world.Status = _ => Naming(isGateway || time.GetElapsedTime(sentAt) < TimeSpan.FromSeconds(1) ? A : C);
        var batch = BatchOperation.Of(null, [Put]) with { SpansShards = true };

        // The first attempt may take the whole limit.
        var (result, _) = await time.DriveAsync(() => router.WriteAsync(new("orders", 0), world.Places, batch, TimeSpan.FromSeconds(8)));
        Assert.IsType<Applied>(result);
        Assert.Single(world.Writes.Select(static write => (write.Request.Session, write.Request.Sequence)).Distinct());
    }

    [Fact]
    public async Task A_slow_leader_without_a_successor_gets_the_write_once_and_its_refusal_counts()
    {
        world.Write = async (_, _) =>
        {
            await Task.Delay(options.AttemptTimeout * 0.75, time);
            return new Rejected(RejectionReason.QuotaExceeded, "full");
        };
        world.Status = static _ => Naming(A);
        var (result, _) = await time.DriveAsync(WriteAsync);
        Assert.Equal(RejectionReason.QuotaExceeded, Assert.IsType<Rejected>(result).Reason);
        Assert.Single(world.Writes);
    }

    [Fact]
    public async Task Late_requests_share_an_inquiry_and_only_so_many_run_at_once()
    {
        var asked = 0;
        var inquiries = new LeaderInquiries(time, NullLogger.Instance);
        world.Status = _ =>
        {
            asked++;
            return Naming(A);
        };
        Task<LeaderNews>[] waiting = [.. Enumerable.Range(0, 1000).Select(i => Ask(new(new("orders", i / 10), B)))];
        Assert.Equal(LeaderInquiries.MaxRunning, asked);
        time.Advance(LeaderInquiries.Pause);
        Assert.Equal(10 * LeaderInquiries.MaxRunning, (await Task.WhenAll(waiting)).Count(static news => news.Leader is not null));

        Task<LeaderNews> Ask(ReplicaAddress replica) =>
            world.TryGetLink(B, out var link) && link.TryGetGrain<IReplicaGrain>(replica.ToString(), out var grain)
                ? inquiries.AskWhoLeadsAsync(new(A), replica, grain, options.AttemptTimeout)
                : throw new InvalidOperationException("no link");
    }

    private static Task<ReplicaStatus> Naming(DatacenterId leader) =>
        Task.FromResult(new ReplicaStatus("", "", "running", "", "Follower", 2, leader, 0, 0, 0, 1));

    private Task<WriteResult> WriteAsync() => router.WriteAsync(new("orders", 0), world.Places, Put, TimeSpan.FromSeconds(5));
}

using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Access;

public sealed class LeaseOwnersTests
{
    private static readonly ShardId Shard = new("orders", 0);
    private static readonly LeaseReadRequest Request = new(new(7), TimeSpan.FromSeconds(1));

    private readonly LeaseOwners owners = new(null!);
    private int reads;

    [Fact]
    public async Task The_puts_of_one_lease_share_one_read()
    {
        // A thousand continuations are slow in the test runner's context.
        DrivenTime.Begin();
        var answer = new TaskCompletionSource<LeaseReply>();
        var puts = Enumerable.Range(0, LeaseLimits.MaxKeysOfLease).Select(_ => FindAsync(Shard, answer.Task)).ToArray();
        answer.SetResult(ReplyOf("shop"));
        Assert.All(await Task.WhenAll(puts), static reply => Assert.Equal("shop", reply.Lease?.Owner));
        Assert.Equal("shop", (await FindAsync(Shard, answer.Task)).Lease?.Owner);
        Assert.Equal(1, reads);
        Assert.Equal("ann", (await FindAsync(new("orders", 1), Task.FromResult(ReplyOf("ann")))).Lease?.Owner);
    }

    [Fact]
    public async Task What_has_no_owner_is_read_again()
    {
        await Assert.ThrowsAsync<TimeoutException>(() => FindAsync(Shard, Task.FromException<LeaseReply>(new TimeoutException())));
        foreach (var reply in new[] { new(null, null), ReplyOf(null), new(null, new(RejectionReason.Unavailable, "")), ReplyOf(null) })
        {
            Assert.Same(reply, await FindAsync(Shard, Task.FromResult(reply)));
        }
    }

    private static LeaseReply ReplyOf(string? owner) =>
        new(new(Request.Lease, default, default, ["k"u8.ToArray()]) { Owner = owner }, null);

    private Task<LeaseReply> FindAsync(ShardId shard, Task<LeaseReply> answer) => owners.FindAsync(shard, Request, _ =>
    {
        Interlocked.Increment(ref reads);
        return answer;
    });
}

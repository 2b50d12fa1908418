using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;

namespace MultiDc.Server.Tests.Locks;

public sealed class LocksWithoutGuardsTests : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(9);

    private readonly FakeTimeProvider time = new();
    private readonly MachineShard shard;
    private readonly MachineClient client;
    private readonly MultiDcLocks guarded;
    private readonly IMultiDcLocks locks;

    public LocksWithoutGuardsTests()
    {
        shard = new(time);
        client = new(shard);
        guarded = new(client, time, static () => 0.5);
        locks = guarded.WithoutGuards();
    }

    public void Dispose() => guarded.Dispose();

    // It needs no cluster, but is too long for the quick tier.
    [Fact]
    [Trait("Tier", "cluster")]
    public async Task More_names_than_a_shard_has_guards_leave_no_row_behind()
    {
        await (await locks.AcquireAsync("first")).DisposeAsync();
        var rows = shard.CountRows();
        var token = default(Revision);
        for (var order = 0; order < 70_000; order++)
        {
            await using var held = await locks.AcquireAsync($"order-{order}");
            Assert.True(held.Token.Value > token.Value);
            token = held.Token;
        }

        Assert.Equal(rows, shard.CountRows());
        await (await guarded.AcquireAsync("default", "released", Ttl)).DisposeAsync();
        Assert.Equal(rows + 1, shard.CountRows());
    }

    [Fact]
    public async Task A_former_holder_cannot_write_and_tokens_grow_over_both_kinds_of_lock()
    {
        var first = await locks.With(new() { Holder = "first" }).AcquireAsync("l");
        Assert.Equal(new("first", first.Token), await locks.GetHolderAsync("l"));
        Assert.Null(await guarded.TryAcquireAsync("default", "l", Ttl, TimeSpan.Zero));

        // The holder does not learn that its lease has ended.
        await client.RevokeLeaseAsync("default", "l", ((DistributedLock)first).Lease.Id);
        var second = await guarded.AcquireAsync("default", "l", Ttl);
        Assert.Null(await locks.TryAcquireAsync("l", TimeSpan.Zero));
        await second.DisposeAsync();

        await using var third = await locks.AcquireAsync("l");
        Assert.True(first.Token.Value < second.Token.Value && second.Token.Value < third.Token.Value);
        Assert.IsType<AppliedBatch>(await third.PutAsync("{l}/k", "third"));
        Assert.False(Assert.IsType<AppliedBatch>(await client.BatchAsync("default", [first.StillHeld], [Do.Delete("{l}/k")])).Succeeded);
        Assert.Equal(RejectionReason.FencingTokenStale, Assert.IsType<Rejected>(await first.PutAsync("{l}/k", "late")).Reason);
        Assert.Equal("third", shard.Read("{l}/k"u8.ToArray())!.ValueText());
    }

    [Fact]
    public async Task A_semaphore_with_the_longest_name_has_its_places_and_leaves_one_key()
    {
        var name = new string('n', 1000);
        await (await locks.AcquireAsync(name)).DisposeAsync();
        var rows = shard.CountRows();
        await using (await locks.AcquireSemaphoreAsync(name, 2))
        await using (await locks.AcquireSemaphoreAsync(name, 2))
        {
            Assert.Null(await locks.TryAcquireSemaphoreAsync(name, 2, TimeSpan.Zero));
        }

        Assert.Equal(rows + 1, shard.CountRows());
        await Assert.ThrowsAsync<ArgumentException>(() => locks.AcquireAsync(name + "n"));
        await Assert.ThrowsAsync<ArgumentException>(() => locks.AcquireAsync(""));
    }
}

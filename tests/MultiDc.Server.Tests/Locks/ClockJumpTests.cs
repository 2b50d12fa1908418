using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Testing.Time;
using MultiDc.TestingHost;

namespace MultiDc.Server.Tests.Locks;

/// <summary>The holder's wall clock jumps. Its next regular renewal is hours away.</summary>
public sealed class ClockJumpTests : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromHours(10);

    private readonly InMemoryMultiDc store = new();
    private readonly SteppedWallClock clock = new();
    private readonly MultiDcLocks locks;
    private int renewals;

    public ClockJumpTests()
    {
        locks = new(store.CreateClient(store.Faults), clock, static () => 0.5);
        store.Faults.OnWrite = (_, write) =>
        {
            Interlocked.Add(ref renewals, write is KeepAliveOperation ? 1 : 0);
            return null;
        };
    }

    public void Dispose()
    {
        locks.Dispose();
        store.Dispose();
    }

    [Theory]
    [InlineData(24, 1)]
    [InlineData(1, 0)]
    [InlineData(-24, 0)]
    public async Task A_correction_ends_no_lock_and_only_one_past_the_lease_needs_a_renewal(int hours, int expectedRenewals)
    {
        await using var held = await locks.AcquireAsync("default", "l", Ttl);
        clock.Step(TimeSpan.FromHours(hours));

        await held.ConfirmAsync();

        Assert.True(held.IsHeld);
        Assert.False(held.Lost.IsCancellationRequested);
        Assert.Equal(expectedRenewals, renewals);
    }

    [Fact]
    public async Task A_lock_that_has_ended_during_the_jump_is_not_held()
    {
        await using var held = await locks.AcquireAsync("default", "l", Ttl);
        await store.Client.RevokeLeaseAsync("default", held.Lease.Key, held.Lease.Id);
        clock.Step(Ttl);

        Assert.False(held.IsHeld);
        Assert.Equal(TimeSpan.Zero, held.TimeLeft);
    }

    [Fact]
    public async Task The_time_left_assumes_that_a_short_jump_was_a_pause()
    {
        await using var held = await locks.AcquireAsync("default", "l", Ttl);
        clock.Step(TimeSpan.FromHours(5));
        Assert.InRange(held.TimeLeft, TimeSpan.FromHours(3), TimeSpan.FromHours(4.1));
    }

    [Fact]
    public async Task A_renewal_that_was_sent_before_a_jump_confirms_nothing()
    {
        await using var held = await locks.AcquireAsync("default", "l", Ttl);
        store.Faults.NextWrites(WriteFault.Custom(async send =>
        {
            var renewed = await send();
            await store.Client.RevokeLeaseAsync("default", held.Lease.Key, held.Lease.Id);
            clock.Step(Ttl);
            store.Faults.OnRead = static (_, _) => RejectionReason.Unavailable;
            return renewed;
        }));
        clock.Step(Ttl);

        Assert.False(held.IsHeld);
    }
}

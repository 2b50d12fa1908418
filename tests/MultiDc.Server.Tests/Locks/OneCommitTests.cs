using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Locks;

/// <summary>An acquisition whose batch also grants the lease.</summary>
public sealed class OneCommitTests : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(9);

    private readonly FakeTimeProvider time = new();
    private readonly MachineShard shard;
    private readonly MachineClient client;
    private readonly MultiDcLocks locks;
    private readonly MultiDcLocks rival;

    public OneCommitTests()
    {
        shard = new(time);
        client = new(shard);
        locks = new(client, time, static () => 0.5);
        rival = new(new MachineClient(shard), time, static () => 0.5);
    }

    private KeyValueEntry? Stored => shard.Read(Encoding.UTF8.GetBytes(MultiDcLocks.KeyOf("l")));

    private int Grants => shard.Done.Count(static one => one is GrantLeaseOperation);

    public void Dispose()
    {
        locks.Dispose();
        rival.Dispose();
    }

    [Fact]
    public async Task A_free_lock_takes_one_write_and_no_linearizable_read_and_its_release_takes_one_write()
    {
        DrivenTime.Begin();
        var held = await locks.AcquireAsync("default", "l", Ttl);

        Assert.IsType<BatchOperation>(Assert.Single(shard.Done));
        Assert.Equal(held.Token.Value, Stored!.Lease.Value);

        await held.ReleaseAsync();

        Assert.Equal(2, shard.Done.Count);
        Assert.Equal(0, client.LinearizableReads);
        Assert.Null(Stored);
    }

    [Fact]
    public async Task The_time_left_shrinks_until_a_renewal_and_ends_with_the_release()
    {
        DrivenTime.Begin();
        var held = await locks.AcquireAsync("default", "l", Ttl);
        Assert.Equal(Ttl * 0.9, held.TimeLeft);

        shard.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal((Ttl * 0.9) - TimeSpan.FromSeconds(1), held.TimeLeft);

        await held.ReleaseAsync();
        Assert.Equal(TimeSpan.Zero, held.TimeLeft);
    }

    [Fact]
    public async Task A_waiter_only_reads()
    {
        DrivenTime.Begin();
        await rival.AcquireAsync("default", "l", Ttl);

        Assert.Null(await shard.DriveAsync(locks.TryAcquireAsync("default", "l", Ttl, TimeSpan.FromSeconds(20))));

        Assert.Single(shard.Done, static one => one is not KeepAliveOperation);
    }

    [Fact]
    public async Task A_stale_first_look_costs_one_write_and_leaves_no_lease()
    {
        DrivenTime.Begin();
        var first = await rival.AcquireAsync("default", "l", Ttl);
        var rows = shard.CountRows();
        client.HasEmptyReplica = true;

        var waiting = locks.AcquireAsync("default", "l", Ttl);

        Assert.Equal(rows, shard.CountRows());
        shard.Pass(TimeSpan.FromSeconds(20));
        Assert.Equal(2, shard.Done.Count(static one => one is not KeepAliveOperation));
        await first.ReleaseAsync();
        Assert.True((await shard.DriveAsync(waiting)).IsHeld);
    }

    [Fact]
    public async Task A_lock_whose_answer_was_lost_is_kept_without_another_write()
    {
        DrivenTime.Begin();
        client.Fate = static one => one is BatchOperation ? WriteFate.AnswerLost : WriteFate.Answered;

        var held = await shard.DriveAsync(locks.AcquireAsync("default", "l", Ttl));

        Assert.Single(shard.Done);
        Assert.True(held.TimeLeft < Ttl * 0.9, "the lease counts from the first request");
        shard.Pass(3 * Ttl);
        Assert.True(held.IsHeld);
        Assert.Equal(held.Token, Stored!.CreateRevision);
    }

    [Fact]
    public async Task A_batch_that_overtakes_its_retry_becomes_the_lock()
    {
        DrivenTime.Begin();
        WriteOperation? late = null;
        client.Fate = one =>
        {
            if (one is GrantLeaseOperation)
            {
                shard.Write(late!);
            }

            late ??= one;
            return ReferenceEquals(late, one) ? WriteFate.RequestLost : WriteFate.Answered;
        };

        var held = await shard.DriveAsync(locks.AcquireAsync("default", "l", Ttl));

        shard.Pass(3 * Ttl);
        Assert.True(held.IsHeld);
        Assert.Equal(held.Token.Value, Stored!.Lease.Value);
        Assert.Single(shard.Done.OfType<RevokeLeaseOperation>());
    }

    [Fact]
    public async Task An_acquisition_that_ends_with_an_unknown_outcome_leaves_no_lock()
    {
        DrivenTime.Begin();
        client.Fate = static _ => WriteFate.AnswerLost;

        await Assert.ThrowsAsync<MultiDcUnavailableException>(() => locks.TryAcquireAsync("default", "l", Ttl, TimeSpan.Zero));

        Assert.Null(Stored);
    }

    [Theory]
    [InlineData(500, true)]
    [InlineData(5_000, false)]
    public async Task A_cancelled_acquisition_leaves_no_lock_and_waits_only_briefly_for_its_answer(int milliseconds, bool isAwaited)
    {
        DrivenTime.Begin();
        client.Way = one => one is BatchOperation ? Task.Delay(TimeSpan.FromMilliseconds(milliseconds), time) : Task.CompletedTask;
        using var stop = new CancellationTokenSource();
        var acquiring = locks.AcquireAsync("default", "l", Ttl, null, stop.Token);

        Cancel();
        Assert.False(acquiring.IsCompleted);
        shard.Pass(TimeSpan.FromSeconds(3));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => shard.DriveAsync(acquiring));
        Assert.Equal(isAwaited, Stored is null);
        shard.Pass(TimeSpan.FromSeconds(3));
        Assert.Null(Stored);

        // On this thread, so that the clock cannot run ahead of the callbacks.
        void Cancel() => stop.Cancel();
    }

    [Fact]
    public async Task Through_a_client_of_the_application_the_lease_is_granted_separately()
    {
        DrivenTime.Begin();
        client.GrantsLeasesInBatches = false;

        await locks.AcquireAsync("default", "l", Ttl);

        Assert.Equal(1, Grants);
        Assert.DoesNotContain(shard.Done, static one => NewLease.FindGrant(one) is not null);
    }

    [Fact]
    public async Task If_an_earlier_leader_rejects_the_batch_the_same_attempt_grants_a_lease()
    {
        DrivenTime.Begin();
        client.Fate = static one => NewLease.FindGrant(one) is null ? WriteFate.Answered : WriteFate.LeaseNotFound;

        Assert.NotNull(await locks.TryAcquireAsync("default", "l", Ttl, TimeSpan.Zero));

        Assert.Equal(1, Grants);
    }
}

namespace MultiDc.Client.Locks;

// A forward step of the wall clock is either a correction or the end of a pause that no other clock has counted. If the lease would not
// have survived such a pause, the lock is in doubt until a renewal tells which it was.
public sealed partial class DistributedLock
{
    private static readonly TimeSpan ConfirmationPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ConfirmationPollPause = TimeSpan.FromMilliseconds(5);

    private Task confirming = Task.CompletedTask;
    private long doubtedAt;

    /// <summary>False when <see cref="Lost"/> is due. It stays true during a doubt, and never waits.</summary>
    internal bool IsAlive => !Volatile.Read(ref hasEnded) && SafeTimeOf(Lease.ValidUntil, Lease.Ttl, time) > TimeSpan.Zero;

    /// <summary>Zero during a doubt. It never waits.</summary>
    internal TimeSpan CertainTimeLeft
    {
        get
        {
            // The steps are read first, and a renewal writes them last. So a race can only shorten the time.
            var stepped = StepsSinceRenewal;
            var left = SafeTimeOf(Lease.ValidUntil - stepped, Lease.Ttl, time);
            return left > TimeSpan.Zero && !Volatile.Read(ref hasEnded) ? left : TimeSpan.Zero;
        }
    }

    private long StepsSinceRenewal
    {
        get
        {
            var atRenewal = Lease.Steps;
            return Lease.Keeper.Clock.Steps - atRenewal;
        }
    }

    private bool IsInDoubt => StepsSinceRenewal > 0 && CertainTimeLeft == TimeSpan.Zero && IsAlive;

    /// <summary>Completes when there is no doubt, so that <see cref="IsAlive"/> can be trusted. That is usually at once.</summary>
    internal Task ConfirmAsync()
    {
        if (!IsInDoubt)
        {
            return Task.CompletedTask;
        }

        lock (ending)
        {
            if (confirming.IsCompleted)
            {
                Volatile.Write(ref doubtedAt, time.GetTimestamp());
                confirming = Routing.Background.Begin(() => Task.Run(RenewUntilCertainAsync));
            }

            return confirming;
        }
    }

    // The patience counts from the beginning of the doubt, so that a loop of checks does not wait again and again.
    private TimeSpan WaitForCertainTimeLeft()
    {
        var confirmation = ConfirmAsync();
        if (!confirmation.IsCompleted && ConfirmationPatience - time.GetElapsedTime(Volatile.Read(ref doubtedAt)) is { Ticks: > 0 } left)
        {
            confirmation.Wait(left);
        }

        return CertainTimeLeft;
    }

    private async Task RenewUntilCertainAsync()
    {
        while (IsInDoubt)
        {
            Lease.Keeper.Hurry(Lease);
            await Task.Delay(ConfirmationPollPause, time).ConfigureAwait(false);
        }
    }
}

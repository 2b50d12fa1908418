using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas;

/// <summary>Opens the store for an activation of a replica. Tries again as long as that may help.</summary>
internal sealed class ReplicaOpener(
    ReplicaActivation activation, ReplicaFounder founder, SharedStore sharedStore, DroppedReplicas drops, TimeProvider time)
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestStoreRetry = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan OtherSiloRetry = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FoundingPatience = TimeSpan.FromSeconds(30);

    // If thousands of replicas are founded together, FoundingPatience may end before this one has its first turn. So each makes at least
    // this many attempts.
    private const int LeastFoundingAttempts = 10;

    /// <returns><see cref="Opened"/>, or why the replica cannot be opened here. Null if the activation has ended.</returns>
    public async Task<OpenResult?> OpenAsync()
    {
        var result = await TryUntilDecidedAsync();
        if (result is not Opened)
        {
            founder.StandDown(activation.Address);
        }

        if (result is Opened { Descriptor.IsChild: true, Storage.Recovered: { Entries.Count: 0 } stored } opened
            && stored.Snapshot.LastIncluded.Index.Value <= opened.Descriptor.FirstIndex)
        {
            // A silo that was down during a split still has the old shards, and nobody has checked that it has room for both.
            await drops.MakeRoomAsync().WaitAsync(activation.Closing)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        return result;
    }

    private async Task<OpenResult?> TryUntilDecidedAsync()
    {
        var begunAt = time.GetTimestamp();
        var storeRetry = new Backoff(Retry, LongestStoreRetry);
        var foundingAttempts = 0;

        // Otherwise this opening would take a leader's store away in the middle of its work.
        await sharedStore.TakeOverAsync(activation.Address);
        while (true)
        {
            activation.Closing.ThrowIfCancellationRequested();
            OpenResult attempt;
            using (var turn = await TakeTurnAsync())
            {
                // It may have waited for long, if thousands are founded together.
                if (turn is not null && await activation.StepAsideIfMovedAsync())
                {
                    return null;
                }

                attempt = await TryOpenAsync();
            }

            switch (attempt)
            {
                case StoreAway away:
                    // Try without a time limit: nobody restarts the silo when the database is back, and perhaps nobody calls the replica.
                    activation.Enter(ReplicaPhase.Stopped, away.Detail);
                    await activation.PauseAsync(storeRetry.Next());
                    begunAt = time.GetTimestamp();
                    break;
                case NotYet notYet:
                    activation.Enter(ReplicaPhase.Founding, notYet.Detail);
                    await activation.PauseAsync(notYet.NeedsAnotherSilo ? OtherSiloRetry : Retry);
                    foundingAttempts++;
                    break;
                default:
                    return attempt;
            }

            if (await activation.StepAsideIfMovedAsync())
            {
                return null;
            }

            if (foundingAttempts >= LeastFoundingAttempts && time.GetElapsedTime(begunAt) > FoundingPatience)
            {
                // Anybody can invent a grain key. If the ring knows the replica, it is activated again.
                activation.Deactivate();
                return null;
            }
        }
    }

    private async ValueTask<IDisposable?> TakeTurnAsync()
    {
        try
        {
            return await founder.TakeTurnAsync(activation.Address, activation.Closing);
        }
        catch (StoreUnavailableException)
        {
            // The attempt finds this too, and reports it.
            return null;
        }
    }

    private async Task<OpenResult> TryOpenAsync()
    {
        try
        {
            return activation.IsDropped ? activation.Drop
                : activation.Absence is { } absence ? absence
                : await founder.IsRestingAsync(activation.Address, activation.View.Ring.Version)
                    ? new NotYet("its keyspace was dropped, and this silo does not know yet whether it was restored")
                : await founder.TryOpenAsync(activation.Address, activation.View);
        }
        catch (StoreFullException exception)
        {
            // Space may become free again, and nobody restarts the silo for that.
            return new NotYet(exception.Message);
        }
        catch (StoreUnavailableException exception)
        {
            return new StoreAway(exception.Message);
        }
        catch (FencedException exception)
        {
            return new Refused(exception.Message);
        }
    }
}

using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// Repeatedly asks the leader of a group to add a replica's new home: first as a learner, and in place of the old member when it has caught
/// up. The leader decides what the next step is (<see cref="ReplacementPlan"/>). So it does not matter where an earlier opening or leader
/// stopped.
/// </summary>
internal sealed partial class GroupJoiner(
    ReplicaAddress replica, Opened opened, GroupPlaces places, HomeClaims claims, Guid storeId, IDatacenterLinks links,
    SiloCredential credential, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(500);

    private readonly TaskCompletionSource member = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NotHere> refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource stopping = new();
    private Task asking = Task.CompletedTask;
    private int isAsking;

    /// <summary>Asks the replica itself, which may have become the leader before the last step.</summary>
    public required Func<bool, Task<JoinReply>> AskSelf { get; init; }

    /// <summary>Completes when the replica is a member of the group.</summary>
    public Task Member => member.Task;

    /// <summary>Completes when another store has replaced this one.</summary>
    public Task<NotHere> Refused => refused.Task;

    /// <summary>Called when the replica has its seat.</summary>
    public Action Seated { get; init; } = static () => { };

    /// <summary>What it waits for.</summary>
    public string Detail { get; private set; } = "it has not asked a leader yet";

    /// <summary>
    /// Starts. If the replica's own log says that it may still be a member, it does not wait for the leader: that may be gone, and the
    /// election of the next one may need this replica's vote.
    /// </summary>
    public void Start()
    {
        if (opened.Replacement is not { } id)
        {
            member.TrySetResult();
            return;
        }

        if (opened.MayBeNeeded(id))
        {
            member.TrySetResult();
        }

        AskAgain();
    }

    /// <summary>
    /// Asks again after the group has removed the replica, although it shall have it: an order to take it away was taken back. Does nothing
    /// while it still asks, or for a founder, which comes back as another member.
    /// </summary>
    public void AskAgain()
    {
        if (opened.Replacement is not null && !refused.Task.IsCompleted && Interlocked.Exchange(ref isAsking, 1) == 0)
        {
            asking = AskUntilSettledAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync();
        await asking;
        stopping.Dispose();
    }

    private async Task AskUntilSettledAsync()
    {
        try
        {
            while (!await IsSettledAsync())
            {
                await Task.Delay(Retry, time, stopping.Token);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The opening ended.
        }
        catch (Exception exception)
        {
            // The store failed.
            refused.TrySetResult(new Refused(exception.Message));
        }
        finally
        {
            Volatile.Write(ref isAsking, 0);
        }
    }

    private async Task<bool> IsSettledAsync()
    {
        foreach (var asked in places.Group.Seats.Append(replica.Place))
        {
            switch (await AskAsync(asked))
            {
                case { Outcome: JoinOutcome.Settled }:
                    member.TrySetResult();
                    if (!replica.IsSeat() && !await claims.TakeSeatAsync(replica, Seated))
                    {
                        return false;
                    }

                    LogSettled(logger, replica, storeId);
                    return true;
                case { Outcome: JoinOutcome.NotTheHome } reply:
                    Detail = reply.Detail;
                    if (await claims.FindSuccessorAsync(replica, isRemoved: true) is { } replaced)
                    {
                        refused.TrySetResult(replaced);
                        return true;
                    }

                    return false;
                case { Outcome: JoinOutcome.Refused } reply:
                    refused.TrySetResult(new Refused($"replica {replica}: {reply.Detail}"));
                    return true;
                case { Outcome: JoinOutcome.NotLeader, IsMember: true }:
                    // The group has added it, and the leader may be gone. Then the next election may need this vote.
                    member.TrySetResult();
                    break;
                case { Outcome: JoinOutcome.UnderWay } reply:
                    Detail = reply.Detail;
                    if (reply.IsMember)
                    {
                        member.TrySetResult();
                    }

                    return false;
            }
        }

        return false;
    }

    // Null if there is no answer.
    private async Task<JoinReply?> AskAsync(ReplicaPlace asked)
    {
        var isWitness = opened.Descriptor.Witnesses.Contains(replica.Datacenter);
        try
        {
            return asked == replica.Place ? await AskSelf(isWitness).WaitAsync(CallTimeout, time, stopping.Token)
                : links.TryGetLink(asked.Datacenter, out var link) && link.TryGetGrain<IReplicaPeerGrain>(ReplicaAddress.Of(replica.Shard, asked).ToString(), out var peer)
                    ? await peer.JoinAsync(replica.Datacenter, storeId, isWitness, credential, replica.Ordinal).WaitAsync(CallTimeout, time, stopping.Token)
                : null;
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            LogNoAnswer(logger, replica, asked, exception.Message);
            return null;
        }
    }

    [LoggerMessage(1160, LogLevel.Information, "Replica {Replica} votes again, now on store {StoreId}")]
    private static partial void LogSettled(ILogger logger, ReplicaAddress replica, Guid storeId);

    [LoggerMessage(1161, LogLevel.Debug, "Replica {Replica}: no answer from {Other} to its request to join: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, ReplicaAddress replica, ReplicaPlace other, string reason);
}

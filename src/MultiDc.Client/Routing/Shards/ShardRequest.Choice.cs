using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Chooses the replica for the next attempt, and the pause before it.</summary>
internal sealed partial class ShardRequest
{
    private Backoff backoff = new(options.MinBackoff, options.MaxBackoff);
    private bool hasReopened;

    /// <summary>The number of further refusals or silences after which the request ends before its deadline.</summary>
    public int TriesLeft { get; set; } = int.MaxValue;

    /// <summary>True if a follower would wait for a held key without saying so.</summary>
    public bool MayWaitAtFollower { get; set; }

    public bool IsScan { get; set; }

    /// <summary>True if the request ends now, although time is left.</summary>
    public bool HasGivenUp => Missing is not null || TriesLeft <= 0;

    public bool CanReach(ReplicaPlace replica) => links.TryGetLink(replica.Datacenter, out var link) && link.IsUp;

    /// <summary>Asks another replica about the current one. Null if the request needs no leader, or nobody can be asked.</summary>
    public Task<LeaderNews>? AskWhoLeads()
    {
        if (Inquiries is null || search.Other is not { } other)
        {
            return null;
        }

        var asked = ReplicaAddress.Of(shard, other);
        return links.TryGetLink(other.Datacenter, out var link) && link.TryGetGrain<IReplicaGrain>(asked.ToString(), out var grain)
            ? Inquiries.AskWhoLeadsAsync(search.Current, asked, Through?.Invoke(grain) ?? grain, options.AttemptTimeout)
            : null;
    }

    /// <summary>The replica to prefer after a silent one. Null: the usual next one.</summary>
    public ReplicaPlace? ChooseOther(ReplicaPlace? successor)
    {
        if (successor is not null)
        {
            search.ForgetRefusals();
            return successor;
        }

        return Inquiries is not null && Followers is null ? search.Other : null;
    }

    /// <summary>Goes back to a replica that already has the request.</summary>
    public void ReturnTo(ReplicaPlace replica) => search.BeginAt(replica);

    /// <summary>Remembers the replica that has served the request, so that the next request of this kind begins there.</summary>
    public void NoteServed(OpenAttempt attempt)
    {
        if (attempt.IsAtFollower)
        {
            Followers?.NoteAnswer(isWrite: false);
            return;
        }

        // A late answer may come from a former leader.
        if (attempt.Replica == search.Current || firstReplicas.Get(shard) is null)
        {
            firstReplicas.Set(shard, attempt.Replica);
        }
    }

    /// <summary>Makes the next request begin elsewhere than at the current replica.</summary>
    public void ForgetReplica() => firstReplicas.Forget(shard, search.Current);

    /// <summary>If the current replica is a follower, other requests stop using it.</summary>
    public void BlameFollower(FollowerFault fault)
    {
        // Neither a wait for a transaction nor a short timeout is the follower's fault.
        var mayWait = IsAlone || MayWaitAtFollower;
        if (fault == FollowerFault.Failed || (!mayWait && (fault == FollowerFault.Refused || Elapsed >= 2 * rules.RoundTrip)))
        {
            Followers?.Avoid(shard, fault, onlyForScans: IsScan);
        }
    }

    /// <summary>Chooses the next replica. Returns the pause before the next attempt, or null if there will be none.</summary>
    public TimeSpan? ChooseNext(Verdict verdict)
    {
        TriesLeft--;
        if (verdict.MustWait && !IsAlone)
        {
            IsAlone = true;
            return TimeSpan.Zero;
        }

        if (Followers is not null)
        {
            return MoveTo(verdict.Leader ?? firstReplicas.Get(shard), verdict.RetryAfter);
        }

        if (verdict.Action == AttemptAction.TryNext)
        {
            return MoveTo(verdict.Leader, verdict.RetryAfter);
        }

        // A batch that is retried in the last moment would end as Unknown.
        if (IsCoordinated && verdict.MustWait && Remaining < rules.Usual)
        {
            return null;
        }

        if (!isAside)
        {
            Admission?.Overloaded();
        }

        // A write that must wait may hold a place in the leader's line, which nobody else can use.
        var needed = verdict.MustWait ? TimeSpan.Zero : TypicalWrite;
        return NextPause(verdict.RetryAfter) is { } pause && RetryRules.HasTimeToCommit(Remaining - pause, needed) ? pause : null;
    }

    /// <summary>
    /// The first new session is tried immediately. If that expires too, clients are replacing each other's sessions, so this method
    /// pauses. False if no time is left.
    /// </summary>
    public async Task<bool> PrepareToReopenAsync()
    {
        if ((hasReopened ? NextPause(null) : TimeSpan.Zero) is not { } pause)
        {
            return false;
        }

        hasReopened = true;
        await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        return Remaining > TimeSpan.Zero;
    }

    private TimeSpan? MoveTo(ReplicaPlace? hint, TimeSpan? retryAfter)
    {
        if (hint is { } leader && !links.TryGetLink(leader.Datacenter, out _))
        {
            Missing = $"shard {shard} is led in datacenter {leader.Datacenter}. This client has no gateway there, "
                + $"and the silos that it can reach do not forward requests. Add a gateway of {leader.Datacenter}";
            return null;
        }

        ForgetReplica();
        Followers = null;
        if (search.MoveNext(hint))
        {
            return TimeSpan.Zero;
        }

        var places = DoubtPlaces?.Invoke(shard);
        if (places is [])
        {
            Missing = $"shard {shard} does not exist any more";
            UnservedReason = RejectionReason.UnknownKeyspace;
            return null;
        }

        return places is not null && search.TryAdd(places) ? TimeSpan.Zero : NextPause(retryAfter);
    }

    // Never try earlier than the replica has asked for, and spread the attempts of many clients.
    private TimeSpan? NextPause(TimeSpan? retryAfter)
    {
        var pause = (backoff.Next() * (0.5 + jitter())) + retryAfter.GetValueOrDefault();
        return pause < Remaining ? pause : null;
    }
}

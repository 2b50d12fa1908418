namespace MultiDc.Routing.Shards;

/// <summary>
/// The path of every request: it sends copies as <see cref="RetryRules"/> and each <see cref="Verdict"/> decide, keeps all of them open,
/// and ends with the first decisive answer or at the caller's deadline.
/// </summary>
/// <param name="request">Knows the deadline and chooses the replicas.</param>
/// <param name="send">Makes one call.</param>
/// <param name="judge">Says what a reply means.</param>
/// <typeparam name="TReply">The type of the replies.</typeparam>
internal sealed class AttemptLoop<TReply>(ShardRequest request, Func<ReplicaCall, Task<TReply>> send, Func<TReply, Verdict> judge)
    where TReply : class
{
    // Links raise no event when their route changes, so a late request polls.
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);

    private readonly List<OpenAttempt> open = new(1);

    // The attempt at the current replica. Only its refusal or its silence moves the request on. Null between two attempts.
    private OpenAttempt? awaited;
    private TimeSpan awaitedSince;

    // When the next attempt is due. Null while one is awaited, and after the last one.
    private TimeSpan? sendAt;
    private Task<LeaderNews>? inquiry;
    private LeaderNews news;
    private bool hasWokenFollower;
    private bool wasLeaderConfirmed;
    private bool mayHaveHappened;
    private TReply? lastReply;
    private string problem = "";

    private bool IsOver => request.HasGivenUp || request.UntilLastReply <= TimeSpan.Zero || (open.Count == 0 && sendAt is null);

    /// <param name="first">An attempt that was already sent, if any.</param>
    /// <exception cref="OperationCanceledException">The caller has canceled the request.</exception>
    /// <exception cref="ObjectDisposedException">The router has ended.</exception>
    public async Task<RequestEnd<TReply>> RunAsync(OpenAttempt? first)
    {
        try
        {
            Begin(first);
            while (!TakeReplies())
            {
                request.ThrowIfStopped();
                if (IsOver)
                {
                    GiveUp();
                    break;
                }

                if (!TryAct())
                {
                    await request.WaitAsync(NextEvent(), UntilNextStep()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }

            return new(lastReply, problem, mayHaveHappened || open.Count > 0);
        }
        finally
        {
            open.ForEach(static attempt => attempt.Reply.Ignore());
        }
    }

    private void Begin(OpenAttempt? first)
    {
        if (first is null)
        {
            request.ThrowIfStopped();
            Send();
            return;
        }

        open.Add(first);
        Await(first, first.SentAt);
    }

    // False if there is nothing to do but wait.
    private bool TryAct()
    {
        if (request.Remaining <= TimeSpan.Zero)
        {
            var wasPlanned = sendAt is not null;
            sendAt = null;
            inquiry = null;
            return wasPlanned;
        }

        if (request.Elapsed >= sendAt)
        {
            Send();
            return true;
        }

        return awaited is { } attempt && request.Elapsed - awaitedSince >= attempt.Rules.AskAfter && TryActOnSilence(attempt);
    }

    private void Send()
    {
        sendAt = null;
        if (FindInTransit(request.Replica) is { } earlier)
        {
            Await(earlier, request.Elapsed);
        }
        else if (request.TrySend(send, CountOpenAt(request.Replica)) is { } attempt)
        {
            open.Add(attempt);
            Await(attempt, attempt.SentAt);
        }
        else
        {
            NoteNoReply(request.DescribeNotConnected());
            request.BlameFollower(FollowerFault.Failed);
            MoveOn(new(AttemptAction.TryNext));
        }
    }

    private void Await(OpenAttempt attempt, TimeSpan since)
    {
        awaited = attempt;
        awaitedSince = since;
        inquiry = null;
        news = default;
        wasLeaderConfirmed = false;
    }

    private void MoveOn(Verdict verdict)
    {
        awaited = null;
        inquiry = null;
        sendAt = request.Elapsed + request.ChooseNext(verdict);
    }

    // True if a reply ends the request.
    private bool TakeReplies()
    {
        while (open.Find(static attempt => attempt.Reply.IsCompleted) is { } ended)
        {
            open.Remove(ended);
            var reply = ended.Reply.IsCompletedSuccessfully ? ((Task<TReply>)ended.Reply).Result : null;
            var verdict = reply is null ? Verdict.Unanswered : judge(reply);
            var failure = reply is null ? request.NoteFailure(ended) : "";
            mayHaveHappened |= verdict.MayHaveHappened;
            if (reply is not null)
            {
                request.NoteReply(ended, verdict);
            }

            if (!verdict.IsDecisive && ended != awaited)
            {
                continue;
            }

            lastReply = reply;
            problem = failure;
            if (verdict.IsDecisive || !TryContinueAfter(ended, verdict))
            {
                request.NoteServed(ended);
                return true;
            }
        }

        return false;
    }

    private bool TryContinueAfter(OpenAttempt refused, Verdict verdict)
    {
        if (verdict.Action != AttemptAction.TryNext && FindOpenAt(refused.Replica) is { } earlier)
        {
            // The replica has refused a copy, but may be committing the original.
            earlier.ResendAt = refused.ResendAt;
            Await(earlier, request.Elapsed);
            return true;
        }

        if (verdict.Action is AttemptAction.Return or AttemptAction.ReopenSession)
        {
            return false;
        }

        if (verdict.Leader is { } leader && FindOpenAt(leader) is not null)
        {
            hasWokenFollower = true;
            if (FindInTransit(leader) is { } atLeader)
            {
                request.ReturnTo(leader);
                Await(atLeader, request.Elapsed);
                return true;
            }
        }

        if (!verdict.MustWait)
        {
            request.BlameFollower(refused.Reply.IsCompletedSuccessfully ? FollowerFault.Refused : FollowerFault.Failed);
        }

        MoveOn(verdict);
        return true;
    }

    private bool TryActOnSilence(OpenAttempt attempt)
    {
        if (inquiry is { IsCompleted: true })
        {
            news = inquiry.Result;
            inquiry = null;
        }

        var isNamed = news.Leader == attempt.Replica;
        var silence = new Silence(
            HasSuccessor: !isNamed && news.Leader is { } named && request.CanReach(named),
            IsLeaderConfirmed: isNamed && (news.IsHeard || hasWokenFollower) && attempt.Link.IsUp,
            attempt.HasLostRoute,
            IsOverdue(attempt),
            MayBeLost: request.Elapsed >= attempt.ResendAt);
        wasLeaderConfirmed |= silence.IsLeaderConfirmed;
        request.NoteLate(attempt, isNamed);
        var action = RetryRules.Decide(silence);
        if (action == SilenceAction.Wait)
        {
            inquiry ??= request.AskWhoLeads();
            return false;
        }

        if (silence is { MayBeLost: true, HasLostRoute: false })
        {
            request.NoteUnanswered(attempt);
        }

        NoteSilenceOf(attempt);
        if (action == SilenceAction.Resend)
        {
            Send();
        }
        else
        {
            MoveOn(new(AttemptAction.TryNext, request.ChooseOther(silence.HasSuccessor ? news.Leader : null)));
        }

        return true;
    }

    private bool IsOverdue(OpenAttempt attempt)
    {
        // The followers are awake, so an inquiry will name any successor. A large copy would only congest the link that carries it.
        if (attempt.IsCostly && wasLeaderConfirmed)
        {
            return request.Elapsed >= attempt.ResendAt;
        }

        return request.Elapsed - awaitedSince >= attempt.Rules.OverdueAfter(attempt.IsAtFollower);
    }

    private void GiveUp()
    {
        if (awaited is { } silent)
        {
            NoteSilenceOf(silent);
            request.ForgetReplica();
        }
    }

    private void NoteSilenceOf(OpenAttempt attempt)
    {
        request.BlameFollower(FollowerFault.Silent);
        NoteNoReply($"the replica in {attempt.Replica} did not answer in time");
    }

    private void NoteNoReply(string why)
    {
        lastReply = null;
        problem = why;
    }

    private int CountOpenAt(ReplicaPlace replica) => open.Count(attempt => attempt.Replica == replica && !attempt.HasLostRoute);

    private OpenAttempt? FindOpenAt(ReplicaPlace replica) => open.FindLast(attempt => attempt.Replica == replica && !attempt.HasLostRoute);

    private OpenAttempt? FindInTransit(ReplicaPlace replica) =>
        FindOpenAt(replica) is { IsAtFollower: false } attempt && request.Elapsed < attempt.ResendAt ? attempt : null;

    // Null if only time can bring the next step.
    private Task? NextEvent()
    {
        if (inquiry is null && open.Count <= 1)
        {
            return open.FirstOrDefault()?.Reply;
        }

        var replies = open.Select(static attempt => attempt.Reply);
        return Task.WhenAny(inquiry is null ? replies : replies.Append(inquiry));
    }

    private TimeSpan UntilNextStep()
    {
        if (sendAt is { } due)
        {
            return due - request.Elapsed;
        }

        return awaitedSince + awaited?.Rules.AskAfter - request.Elapsed is { Ticks: > 0 } untilLate ? untilLate : PollPeriod;
    }
}

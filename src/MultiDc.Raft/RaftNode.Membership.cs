namespace MultiDc.Raft;

/// <summary>
/// Changes of the group's membership (§4). A configuration is in force as soon as its entry is in the log (§4.1), until that entry is
/// truncated or another one follows. At most one is uncommitted at a time. None is proposed before an entry of the leader's own term is
/// committed (Ongaro, raft-dev 2015). So the majorities of any two configurations that can be in force at once have a replica in common.
/// </summary>
internal sealed partial class RaftNode
{
    // A silent group cannot know who is present, so it refuses a change. It must still be awake when the caller retries.
    private const int AwakeForRetryTimeouts = 20;

    /// <summary>
    /// Begins a change of the membership if this replica leads: in one step, or through a joint configuration (§4.3). The entry's payload
    /// is the whole configuration that results.
    /// </summary>
    /// <param name="changes">What shall be so afterwards.</param>
    /// <param name="transition">In one step or two, and who ends the second.</param>
    public ProposalResult ProposeConfiguration(IReadOnlyList<ConfigurationChange> changes, ConfigurationTransition transition)
    {
        ArgumentNullException.ThrowIfNull(changes);
        if (IsQuiesced)
        {
            leadership?.Quiescing.Postpone(AwakeForRetryTimeouts * options.ElectionTimeoutTicks);
        }

        Wake();
        if (leadership is not { } leading)
        {
            return Refuse(ProposalRefusal.NotLeader, null);
        }

        if (FindWhyNotNow(leading, leavesJoint: false) is not ProposalRefusal.None and var early)
        {
            return Refuse(early, null);
        }

        if (!TryChange(changes, transition, out var next, out var refusal))
        {
            return Refuse(ProposalRefusal.ConfigurationInvalid, refusal);
        }

        return DescribeWhoLagsBehind(leading.Followers, changes, next) is { } lags
            ? Refuse(ProposalRefusal.NotCaughtUp, lags)
            : AppendConfiguration(leading, next);
    }

    /// <summary>Leaves a joint configuration that was entered explicitly (§4.3).</summary>
    public ProposalResult ProposeLeaveJoint()
    {
        Wake();
        if (leadership is not { } leading)
        {
            return Refuse(ProposalRefusal.NotLeader, null);
        }

        if (FindWhyNotNow(leading, leavesJoint: true) is not ProposalRefusal.None and var early)
        {
            return Refuse(early, null);
        }

        return ConfigurationChanger.TryLeaveJoint(Configuration, out var next, out var refusal)
            ? AppendConfiguration(leading, next)
            : Refuse(ProposalRefusal.ConfigurationInvalid, refusal);
    }

    private ProposalRefusal FindWhyNotNow(Leadership leading, bool leavesJoint)
    {
        var refusal = leading.Transfer.IsUnderWay ? ProposalRefusal.TransferInProgress
            : !IsTermCommitted ? ProposalRefusal.TermNotCommitted
            : log.ConfigurationIndex > Commit || (Configuration.IsJoint && !leavesJoint) ? ProposalRefusal.ConfigurationInProgress
            : ProposalRefusal.None;
        if (refusal == ProposalRefusal.ConfigurationInProgress)
        {
            Hit(RaftProbe.SecondConfigurationChangeRefused);
        }

        return refusal;
    }

    private bool TryChange(
        IReadOnlyList<ConfigurationChange> changes, ConfigurationTransition transition,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out GroupConfiguration? next,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(false)] out string? refusal) =>
        (transition == ConfigurationTransition.Auto && ConfigurationChanger.TrySimple(Configuration, changes, out next, out refusal))
        || ConfigurationChanger.TryEnterJoint(
            Configuration, transition != ConfigurationTransition.JointExplicit, changes, out next, out refusal);

    /// <summary>
    /// A replica votes only after it has caught up as a learner (§4.2.1), and so has stored a configuration. That includes a witness,
    /// although it has little to fetch. A replica that knows no configuration votes for nobody, so with one more voter lost, the others
    /// might never be enough to elect a leader. No check of who is present could prevent that, because a loss is noticed late.
    /// A majority of the new voters must also be present and know the group, or the change could not be committed.
    /// </summary>
    private string? DescribeWhoLagsBehind(Followers followers, IReadOnlyList<ConfigurationChange> changes, GroupConfiguration next)
    {
        if (!options.RequireCatchUp)
        {
            return null;
        }

        var behind = next.Voters
            .Where(voter => !Configuration.IsVoter(voter) && !followers.IsCaughtUp(voter))
            .Except(changes.Where(static at => at.Kind == ConfigurationChangeKind.AddWitnessAtOnce).Select(static at => at.Replica))
            .ToArray();
        if (behind.Length > 0)
        {
            Hit(RaftProbe.LearnerNotCaughtUp);
            return $"{string.Join(' ', behind)} must first be a learner within {options.CatchUpEntries} entries of the leader's log,"
                + " or keep up with it";
        }

        var here = next.Voters.Where(followers.IsHere).ToArray();
        return 2 * here.Length > next.Voters.Length
            ? null
            : $"of the voters ({string.Join(' ', next.Voters)}) only ({string.Join(' ', here)}) are here and know the group,"
                + " which is no majority";
    }

    private ProposalResult AppendConfiguration(Leadership leading, GroupConfiguration next)
    {
        Invariant.Require(log.ConfigurationIndex <= Commit, "one configuration change at a time (§4.1)");
        var payload = new System.Buffers.ArrayBufferWriter<byte>(ConfigurationCodec.EncodedLength(next));
        ConfigurationCodec.Encode(next, payload);
        var entry = new LogEntry(new EntryId(Term, log.Last.Index.Next()), EntryKind.Configuration, payload.WrittenMemory);
        AppendAsLeader(leading, entry);
        FollowConfiguration(leading);
        return new ProposalResult(ProposalRefusal.None, entry.Id);
    }

    private void FollowConfiguration(Leadership leading)
    {
        leading.Followers.Follow(Configuration, log.Last.Index.Next());
        if (!Configuration.IsVoter(leading.Transfer.Target))
        {
            leading.Transfer.End();
        }

        // The answers that are here may be enough for the new configuration. Nobody may be left who could answer again.
        ConfirmReads(leading);
    }

    /// <summary>
    /// A committed joint configuration is left (§4.3). A leader that is no voter of the committed configuration has completed the change
    /// and is not part of what follows: it steps down, and asks a successor to campaign (§4.2.2).
    /// </summary>
    private void FollowCommittedConfiguration(Leadership leading)
    {
        if (log.ConfigurationIndex > Commit)
        {
            return;
        }

        if (Configuration is { IsJoint: true, AutoLeave: true })
        {
            Hit(RaftProbe.JointLeftByLeader);
            var left = ConfigurationChanger.TryLeaveJoint(Configuration, out var next, out var refusal);
            Invariant.Require(left, $"a joint configuration can be left (§4.3): {refusal}");
            AppendConfiguration(leading, next!);
        }
        else if (!Configuration.IsVoter(Id))
        {
            Hit(RaftProbe.RemovedLeaderSteppedDown);
            SendLastWord(leading);
            AskSuccessorToCampaign(leading);
            BecomeFollower(Term, ReplicaId.None);
        }
    }

    /// <summary>
    /// Tells the other members what this leader has just committed, before it steps down. Otherwise they would learn it only from the
    /// next leader. It is an append that follows the last one sent, so it is also valid for a follower whose answer is still on its way.
    /// </summary>
    private void SendLastWord(Leadership leading)
    {
        foreach (var (to, follower) in leading.Followers)
        {
            var previous = new LogIndex(follower.Next.Value - 1);
            if (log.TermAt(previous) is { } previousTerm)
            {
                Send(new AppendRequest(Id, to, Term, new EntryId(previousTerm, previous), [], Commit));
            }
        }
    }

    private static ProposalResult Refuse(ProposalRefusal refusal, string? detail) => new(refusal, EntryId.Zero, detail);
}

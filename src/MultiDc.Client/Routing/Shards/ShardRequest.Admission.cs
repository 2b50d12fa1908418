using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Holds the request's place in the <see cref="ShardAdmission"/>, and reports what its attempts show about the load.</summary>
internal sealed partial class ShardRequest
{
    private bool hasPlace;
    private bool isAside;

    /// <summary>Limits the requests of this process to the shard. Null: no limit.</summary>
    public ShardAdmission? Admission { get; init; }

    /// <summary>The <see cref="WriteWindow.SizeOf"/> of a write, or zero for other requests.</summary>
    public long WriteBytes { get; init; }

    /// <summary>Whether the request is a write. Writes have a limit of their own.</summary>
    public bool IsWrite => WriteBytes > 0;

    /// <summary>Called repeatedly while the request waits for a leader that is slow, but still leads.</summary>
    public Action? OnSlowLeader { get; init; }

    private TimeSpan TypicalWrite => IsWrite && Admission is { } admission ? admission.TypicalWrite : TimeSpan.Zero;

    private TimeSpan TypicalDuration => IsWrite ? TypicalWrite : Admission?.TypicalAnswer ?? TimeSpan.Zero;

    private long Bytes => Operation is null ? 0 : OperationLimits.BytesOf(Operation);

    /// <summary>Waits until it is this request's turn, see <see cref="ShardAdmission.EnterOrRefuseAsync"/>.</summary>
    public ValueTask<TimeSpan?> EnterOrRefuseAsync()
    {
        if (hasPlace)
        {
            return default;
        }

        ThrowIfEnded();
        return Admission?.EnterOrRefuseAsync(IsWrite, WriteBytes, Remaining, cancellationToken, Ended)
            ?? ValueTask.FromResult<TimeSpan?>(null);
    }

    /// <summary>Frees the place for the next request.</summary>
    public void Leave()
    {
        if (isAside)
        {
            Admission!.LeaveAside();
        }
        else
        {
            Admission?.Leave(IsWrite, WriteBytes);
        }
    }

    public void NoteReply(OpenAttempt attempt, Verdict verdict)
    {
        // A held key says nothing about the shard's load, and must not keep the requests for other keys from their places.
        if (verdict.MustWait)
        {
            StepAside();
            return;
        }

        if (isAside || Admission is null)
        {
            return;
        }

        // Distance is no overload. Most answers are early, and need no look at the followers.
        var took = Elapsed - attempt.SentAt;
        var prompt = (options.AttemptTimeout / 4) + attempt.Rules.RoundTrip;
        if (took > prompt)
        {
            prompt += (IsCoordinated ? 3 : 1) * CommitRoundTrip(attempt.Rules.RoundTrip);
        }

        var completesWrite = verdict.IsDecisive && Operation is not null && !IsCoordinated;
        Admission.Answered(took, prompt, completesWrite ? attempt.WriteBytesInProgress : null);
    }

    /// <summary>Called repeatedly while an attempt is late.</summary>
    public void NoteLate(OpenAttempt attempt, bool stillLeads)
    {
        var waited = Elapsed - attempt.SentAt;
        if (IsCoordinated && waited >= attempt.Rules.Usual)
        {
            StepAside();
        }
        else if (!IsCoordinated && !isAside && stillLeads && waited >= attempt.Rules.Usual / 2)
        {
            OnSlowLeader?.Invoke();
        }
    }

    /// <summary>An attempt has had no answer for so long that it may be lost.</summary>
    public void NoteUnanswered(OpenAttempt attempt)
    {
        attempt.Link.NoteUnanswered();
        Admission?.Overloaded();
    }

    private void StepAside() => isAside = isAside || Admission?.TryStepAside(IsWrite, WriteBytes) == true;

    // An estimate. A leader next to this process has far followers.
    private TimeSpan CommitRoundTrip(TimeSpan toLeader) =>
        search.Other is { } other && links.TryGetLink(other.Datacenter, out var link) && link.RoundTripTime is { } far && far > toLeader
            ? far
            : toLeader;
}

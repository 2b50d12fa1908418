using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>Names one attempt at a batch over several shards.</summary>
/// <param name="Decider">The number of the shard whose leader coordinates it.</param>
/// <param name="Term">That leader's Raft term.</param>
/// <param name="Number">Grows with each attempt of that leader.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AttemptId")]
internal readonly record struct AttemptId([property: Id(0)] int Decider, [property: Id(1)] ulong Term, [property: Id(2)] ulong Number)
{
    public TransactionPart ToPart(int participants, LogIndex preparedAt) => new(Decider, Term, Number, participants, preparedAt.Value);

    public override string ToString() => $"{Decider}.{Term}.{Number}";
}

/// <summary>A write of the two-phase commit. Only silos may send one. Its key is empty.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.TransactionStep")]
internal abstract record TransactionStep([property: Id(0)] AttemptId Attempt) : WriteOperation(ReadOnlyMemory<byte>.Empty);

/// <summary>
/// Tries a shard's part of the batch, and returns what that would return. If its conditions hold, it becomes an intent, which holds its
/// keys. Rejected as <see cref="RejectionReason.PreconditionFailed"/> if the keys are not free.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.PrepareOperation")]
internal sealed record PrepareOperation(AttemptId Attempt, [property: Id(0)] BatchOperation Part) : TransactionStep(Attempt)
{
    /// <summary>When the first attempt has begun, by its coordinator's clock. It only decides who gives way, and is not logged.</summary>
    [Id(1)]
    public long BegunAtTicks { get; init; }

    /// <summary>How long younger batches shall leave all its keys free, unless it is committed earlier. It is not logged.</summary>
    [Id(2)]
    public TimeSpan ReservesFor { get; init; }

    /// <summary>The part without the condition that holds a lock's key. That one does not count towards the limits of a batch.</summary>
    public BatchOperation WithoutLock() =>
        Guard is { } guard && Part.If is [.., var last] && last.Key.Span.SequenceEqual(LockKeys.Of(guard))
            ? Part with { If = Part.If.RemoveAt(Part.If.Length - 1) }
            : Part;

    internal override WriteOperation Content => Part;
}

/// <summary>Applies or drops an intent, if it is still there. It cannot fail.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.FinishOperation")]
internal sealed record FinishOperation(AttemptId Attempt, [property: Id(0)] bool IsCommit) : TransactionStep(Attempt);

/// <summary>
/// Asks the decider how an attempt has ended. The number 1 is a commit, and 0 an abort. Rejected as
/// <see cref="RejectionReason.PreconditionFailed"/> while the attempt may still be committed.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.AskOperation")]
internal sealed record AskOperation(AttemptId Attempt) : TransactionStep(Attempt);

/// <summary>The end of a batch over several shards, in the client's session. It is in the decider's log, and never on the wire.</summary>
/// <param name="Attempt">The attempt. The entry counts only in the attempt's term.</param>
/// <param name="Part">The decider's own part. If the others have all said yes and its conditions hold, this entry is the commit.</param>
/// <param name="Participants">The numbers of the other shards.</param>
/// <param name="Vote">What they have said: applied is yes, a failed precondition is a failed condition, and all else is a refusal.</param>
/// <param name="Carried">Is appended to the results of the part, so that a repeated request gets it too.</param>
internal sealed record DecideOperation(
    AttemptId Attempt, BatchOperation Part, ImmutableArray<int> Participants, SessionOutcome Vote, ImmutableArray<StepResult> Carried)
    : TransactionStep(Attempt)
{
    internal override WriteOperation Content => Part;
}

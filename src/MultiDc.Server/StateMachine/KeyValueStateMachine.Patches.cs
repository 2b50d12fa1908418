using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>A patch becomes a put of the whole value, so rows, sizes, watches and trackers know nothing about patches.</summary>
internal sealed partial class KeyValueStateMachine
{
    // By the entries of the current apply. A few bytes of the log can become a whole value.
    private long expandedBytes;

    private async ValueTask<(SessionOutcome Outcome, StepResult Result)> ApplyPatchAsync(
        LogIndex index, PatchOperation patch, KeyValueEntry? present, Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> changes)
    {
        // What an earlier step of this batch has written is no base: its revision would depend on the entry's place in the log.
        if (present is null || present.ModifyRevision != patch.Base || present.ModifyRevision.Value == index.Value)
        {
            return (Meet(SessionOutcome.PreconditionFailed, LimitTexts.Patch), NoResult);
        }

        expandedBytes += Math.Max(patch.Length, 0);
        if (PatchDecoder.TryExpand(patch, present.Value) is not { } value)
        {
            return (Meet(SessionOutcome.PreconditionFailed, LimitTexts.Patch), NoResult);
        }

        return await ApplyOneAsync(index, new PutOperation(patch.Key, value) { Lease = patch.Lease }, changes);
    }
}

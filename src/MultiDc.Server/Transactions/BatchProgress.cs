using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>What a batch keeps when its client repeats it: its place in the queue, and what has delayed it.</summary>
internal sealed class BatchProgress(SessionSequence sequence, long number)
{
    private string? wait;
    private string? failure;

    public SessionSequence Sequence => sequence;

    public long Number => number;

    /// <summary>Completes when the participants have freed the keys of its commit.</summary>
    public Task Finished { get; set; } = Task.CompletedTask;

    public void NotePause() => wait = "a backup or a snapshot has paused writes";

    // A prepare without an answer may have left an intent.
    public void NoteHeldKeys() =>
        wait ??= failure is null ? "other transactions held its keys" : "its own earlier attempt or other transactions held its keys";

    /// <summary>Notes why an attempt has decided nothing.</summary>
    public void NoteVotes(IEnumerable<(int Shard, WriteResult Vote)> votes, TimeSpan patience)
    {
        foreach (var (shard, vote) in votes)
        {
            switch (vote)
            {
                case Rejected { Reason: RejectionReason.PreconditionFailed }:
                    NoteHeldKeys();
                    break;
                case Unknown or Rejected:
                    failure = $"shard {shard} did not prepare within the {patience.TotalMilliseconds:0} ms that the timeout left: "
                        + ((vote as Unknown)?.Detail ?? ((Rejected)vote).Detail);
                    break;
            }
        }
    }

    /// <summary>The answer when the time is up.</summary>
    public Rejected Refuse()
    {
        var cause = wait is not null && failure is not null ? $"{wait}, and {failure}" : wait ?? failure ?? "its timeout is too short";
        return new(RejectionReason.Overloaded, $"the batch was not committed in time: {cause}")
        {
            MustWait = true,
            RetryAfter = KeyValueStateMachine.TransactionsEndAfter,
        };
    }
}

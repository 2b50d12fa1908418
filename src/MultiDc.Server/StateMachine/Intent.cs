using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>A key that an operation uses, and whether it may change it.</summary>
internal readonly record struct KeyUse(ReadOnlyMemory<byte> Key, bool IsWrite)
{
    /// <summary>The keys of an operation, some of them several times. A key that only names the shard is left out.</summary>
    public static KeyUse[] Of(WriteOperation operation)
    {
        if (operation.Content is not BatchOperation batch)
        {
            return OfOne(operation) is { } only ? [only] : [];
        }

        var (uses, count) = (new KeyUse[batch.KeyCount], 0);
        for (var at = 0; at < uses.Length; at++)
        {
            if ((at < batch.If.Length ? new(batch.If[at].Key, false) : OfOne(batch.StepAt(at - batch.If.Length))) is { } use)
            {
                uses[count++] = use;
            }
        }

        return count == uses.Length ? uses : uses[..count];
    }

    /// <summary>The same, with each key once. A batch has few keys, so it searches.</summary>
    public static KeyUse[] DistinctOf(WriteOperation operation)
    {
        var (uses, count) = (Of(operation), 0);
        foreach (var use in uses)
        {
            var at = 0;
            while (at < count && !uses[at].Key.Span.SequenceEqual(use.Key.Span))
            {
                at++;
            }

            uses[at] = new(use.Key, use.IsWrite || (at < count && uses[at].IsWrite));
            count = Math.Max(count, at + 1);
        }

        return uses[..count];
    }

    private static KeyUse? OfOne(WriteOperation operation) => operation switch
    {
        GetOperation => new(operation.Key, false),
        PutOperation or PatchOperation or DeleteOperation or CompareAndSetOperation or AddOperation or AppendOperation or MaxOperation =>
            new(operation.Key, true),
        _ => null,
    };
}

/// <summary>A prepared part of a transaction, as far as memory knows it. The values are only in its row.</summary>
internal sealed class Intent(AttemptId attempt, LogIndex preparedAt, BatchOperation part)
{
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public AttemptId Attempt => attempt;

    public LogIndex PreparedAt => preparedAt;

    /// <summary>
    /// The keys that it holds: alone if it writes them, otherwise shared. They are copies, so they keep no log entry alive.
    /// </summary>
    public KeyUse[] Keys { get; } = Array.ConvertAll(KeyUse.DistinctOf(part), static use => use with { Key = use.Key.ToArray() });

    public int KeyBytes => field > 0 ? field : field = Keys.Sum(static use => use.Key.Length);

    /// <summary>Completes when it is applied or dropped here, or when a snapshot replaces the state.</summary>
    public Task Ended => ended.Task;

    public void End() => ended.TrySetResult();
}

/// <summary>The decider's record that an attempt is committed. It stays until all participants have finished.</summary>
internal sealed record Decision(AttemptId Attempt, ImmutableArray<int> Participants);

using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>A key that an operation uses, and whether it may change it.</summary>
internal readonly record struct KeyUse(ReadOnlyMemory<byte> Key, bool IsWrite)
{
    /// <summary>The keys of an operation, some of them several times. A key that only names the shard is left out.</summary>
    public static IEnumerable<KeyUse> Of(WriteOperation operation) => operation.Content switch
    {
        BatchOperation batch =>
            batch.If.Select(static compare => new KeyUse(compare.Key, false)).Concat(batch.Then.Concat(batch.Else).SelectMany(Of)),
        GetOperation get => [new(get.Key, false)],
        PutOperation or DeleteOperation or CompareAndSetOperation or AddOperation or AppendOperation or MaxOperation =>
            [new(operation.Key, true)],
        _ => [],
    };

    /// <summary>The same, with each key once.</summary>
    public static IEnumerable<KeyUse> DistinctOf(WriteOperation operation) => Of(operation)
        .GroupBy(static use => use.Key, ByteMemoryComparer.Instance)
        .Select(static uses => new KeyUse(uses.Key, uses.Any(static use => use.IsWrite)));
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
    public ImmutableArray<KeyUse> Keys { get; } = [.. KeyUse.DistinctOf(part).Select(static use => use with { Key = use.Key.ToArray() })];

    public int KeyBytes => Keys.Sum(static use => use.Key.Length);

    /// <summary>Completes when it is applied or dropped here, or when a snapshot replaces the state.</summary>
    public Task Ended => ended.Task;

    public void End() => ended.TrySetResult();
}

/// <summary>The decider's record that an attempt is committed. It stays until all participants have finished.</summary>
internal sealed record Decision(AttemptId Attempt, ImmutableArray<int> Participants);

using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>What the transactions of one opening of a replica work with.</summary>
/// <param name="Shard">The number of its shard.</param>
/// <param name="Pump">Its pump.</param>
/// <param name="Calls">Reaches the other shards.</param>
/// <param name="Budget">What the replicas of the silo share.</param>
/// <param name="Time">The clock. It decides only when to ask and when to give up.</param>
/// <param name="Jitter">Returns random numbers in [0, 1).</param>
/// <param name="Metrics">Counts attempts, waits and intents.</param>
internal sealed record TransactionSetup(
    int Shard, ReplicaPump Pump, ITransactionCalls Calls, TransactionBudget Budget, TimeProvider Time, Func<double> Jitter,
    ReplicaMetrics Metrics)
{
    /// <summary>
    /// Waits for a proposal, or throws a <see cref="TimeoutException"/>. The simulator replaces it, because it has no thread pool.
    /// </summary>
    public Func<Task<ApplyResult>, TimeSpan, TimeProvider, Task<ApplyResult>> AwaitProposal { get; init; } =
        static (proposing, timeout, time) => proposing.WaitAsync(timeout, time);

    /// <summary>Hears of each request that must wait. The simulator checks that its runs reach all kinds.</summary>
    public Action<WaitingRequest>? OnWait { get; init; }

    /// <summary>Ask after each wait, because a restore may have closed the keyspace since the write was admitted.</summary>
    public Rejected? RefusalByRestore(WriteCommand command) =>
        command.Operation is TransactionStep ? null : RestoreGate.FindRefusal(Calls.Keyspace, command.Operation.Content);
}

/// <summary>The kinds of requests that wait for transactions.</summary>
internal enum WaitingRequest
{
    Write,
    Get,
    Scan,
    Batch,
}

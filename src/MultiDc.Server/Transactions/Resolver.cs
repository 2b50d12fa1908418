using System.Collections.Concurrent;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// Ends what is open in a shard, whoever has begun it. While this replica leads, it finishes each decision in the other shards and then
/// forgets it, and it asks the deciders about old intents. It acts only on the state, so a new leader goes on where the last one stopped.
/// </summary>
internal sealed class Resolver(TransactionSetup setup)
{
    /// <summary>A first call finds the leader, opens a session and writes: up to six round trips between datacenters.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    // Most intents are finished by then. An early question costs one call, and no log entry.
    private static readonly TimeSpan AskAfter = TimeSpan.FromMilliseconds(500);

    // The attempts with calls under way (false), and the decisions that all participants have confirmed (true).
    private readonly ConcurrentDictionary<AttemptId, bool> handled = new(concurrencyLevel: 1, capacity: 0);
    private int isRunning;

    /// <summary>Starts all calls, and then waits for them. Not <see cref="Task.WhenAll(Task[])"/>, which needs the thread pool.</summary>
    public static async Task<WriteResult[]> AllAsync(IEnumerable<Task<WriteResult>> calls)
    {
        var begun = calls.ToArray();
        var results = new WriteResult[begun.Length];
        for (var i = 0; i < begun.Length; i++)
        {
            results[i] = await begun[i];
        }

        return results;
    }

    /// <summary>The leader's pump calls this after each round, while the shard has intents or decisions.</summary>
    public void Keep()
    {
        if (Interlocked.Exchange(ref isRunning, 1) == 0)
        {
            _ = RunAsync();
        }
    }

    /// <summary>Finishes a decision in its participants, unless that is under way or done. It never fails.</summary>
    public Task FinishOnceAsync(Decision decision) => handled.TryAdd(decision.Attempt, false) ? FinishAsync(decision) : Task.CompletedTask;

    private async Task RunAsync()
    {
        var (pump, forgetting) = (setup.Pump, Task.CompletedTask);
        var seenAt = new Dictionary<AttemptId, long>();
        var counted = (Intents: 0, Decisions: 0);
        try
        {
            while (!pump.IsClosed && pump.Status.Role == RaftRole.Leader && !pump.Open.IsEmpty)
            {
                var (intents, decisions) = pump.Open.List();
                Count(ref counted, intents.Length, decisions.Length);
                Array.ForEach(decisions, decision => _ = FinishOnceAsync(decision));
                seenAt = intents.ToDictionary(
                    static intent => intent.Attempt, intent => seenAt.GetValueOrDefault(intent.Attempt, setup.Time.GetTimestamp()));
                foreach (var (attempt, at) in seenAt)
                {
                    if (setup.Time.GetElapsedTime(at) >= AskAfter && handled.TryAdd(attempt, false))
                    {
                        _ = AskAsync(attempt);
                    }
                }

                AttemptId[] confirmed = [.. decisions.Select(static decision => decision.Attempt).Where(handled.GetValueOrDefault)];
                if (confirmed.Length > 0 && forgetting.IsCompleted)
                {
                    forgetting = pump.ProposeAsync(KeyValueCommandCodec.Encode(new ForgetDecisionsCommand([.. confirmed])));
                }

                await Task.Delay(Period, setup.Time);
                foreach (var (attempt, _) in handled.Where(one => one.Value && pump.Open.FindDecision(one.Key) is null))
                {
                    handled.TryRemove(attempt, out _);
                }
            }
        }
        finally
        {
            Count(ref counted, 0, 0);
            Volatile.Write(ref isRunning, 0);
        }
    }

    private async Task FinishAsync(Decision decision)
    {
        var results = await AllAsync(decision.Participants.Select(
            shard => setup.Calls.WriteAsync(shard, new FinishOperation(decision.Attempt, IsCommit: true), CallTimeout)));
        if (Array.TrueForAll(results, static result => result is Applied))
        {
            handled[decision.Attempt] = true;
        }
        else
        {
            handled.TryRemove(decision.Attempt, out _);
        }
    }

    private async Task AskAsync(AttemptId attempt)
    {
        if (await setup.Calls.WriteAsync(attempt.Decider, new AskOperation(attempt), CallTimeout) is AppliedNumber answer)
        {
            await setup.Calls.WriteAsync(setup.Shard, new FinishOperation(attempt, IsCommit: answer.Number == 1), CallTimeout);
        }

        handled.TryRemove(attempt, out _);
    }

    private void Count(ref (int Intents, int Decisions) counted, int intents, int decisions)
    {
        setup.Metrics.TransactionsOpen.Add(intents - counted.Intents, new KeyValuePair<string, object?>("state", "prepared"));
        setup.Metrics.TransactionsOpen.Add(decisions - counted.Decisions, new KeyValuePair<string, object?>("state", "committed"));
        counted = (intents, decisions);
    }
}

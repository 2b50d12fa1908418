using MultiDc.CommandLine.Output;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Salvage;

/// <summary>Decides which intents of a keyspace's chosen copies are applied, and finds transactions that these copies tear apart.</summary>
internal sealed class IntentPlan(IReadOnlyList<ShardPlan> shards)
{
    private const int MostNamed = 20;

    // What the deciders' copies have committed.
    private readonly HashSet<AttemptId> decided = [.. DecidedIn(shards)];

    // A shard that has applied its part proves the commit too.
    private readonly HashSet<AttemptId> committed = [.. DecidedIn(shards), .. shards.SelectMany(static shard => Of(shard)?.Finished ?? [])];

    /// <summary>The shard with the intents whose decisions have survived.</summary>
    public ShardPlan Resolve(ShardPlan shard) =>
        shard with { Committed = [.. (Of(shard)?.Intents ?? []).Where(intent => committed.Contains(intent.Attempt))] };

    /// <summary>What an operator should know of a shard's transactions.</summary>
    public IEnumerable<string> Describe(ShardPlan shard)
    {
        if (Of(shard) is not { } own)
        {
            yield break;
        }

        if (Resolve(shard).Committed.Count is > 0 and var count)
        {
            yield return $"shard {shard.Shard} has also got its part of {Counted.Of(count, "committed transaction")}";
        }

        foreach (var intent in own.Intents.Where(intent => !committed.Contains(intent.Attempt)))
        {
            yield return $"shard {shard.Shard} is without its part of transaction {intent.Attempt}, because no copy has its commit. "
                + $"It would have changed {Named(intent.Keys.Select(static key => Shown.Quoted(key)))}";
        }

        // A shard without any copy is a gap already.
        foreach (var other in shards.Where(other => other.Copy is not null && other.Shard != shard.Shard))
        {
            var (number, last) = (other.Shard.Number, other.Copy!.Replica.LastIndex);
            var known = Of(other)?.KnownAfter ?? default;
            AttemptId[] unconfirmed = [.. own.Finished.Where(attempt => attempt.Decider == number && !decided.Contains(attempt))];
            AttemptId[] torn =
            [
                .. own.Commits.Where(commit => commit.PreparedAt.GetValueOrDefault(number) > last).Select(static commit => commit.Attempt),
                .. unconfirmed.Where(attempt => (attempt.Term, attempt.Number).CompareTo((known.Term, known.Number)) > 0),
            ];
            if (torn.Length > 0)
            {
                yield return $"{Counted.Of(torn.Length, "transaction")} may be TORN: shard {shard.Shard} has its part, and the copy of "
                    + $"{other.Shard} ends before its own: {Named(torn.Select(static attempt => attempt.ToString()))}";
            }

            // The decider's log has no decision of that term left, so an old transaction looks like one that came after its end.
            if (known.Number == ulong.MaxValue && unconfirmed.Where(attempt => attempt.Term == known.Term).ToArray() is [_, ..] doubtful)
            {
                yield return $"the copy of {other.Shard} cannot tell whether it has its part of what shard {shard.Shard} has applied. "
                    + $"The newest first: {Named(doubtful.Reverse().Select(static attempt => attempt.ToString()))}";
            }
        }
    }

    private static SalvagedTransactions? Of(ShardPlan shard) => shard.Copy?.Replica.Transactions;

    private static IEnumerable<AttemptId> DecidedIn(IReadOnlyList<ShardPlan> shards) =>
        shards.SelectMany(static shard => Of(shard)?.Commits ?? []).Select(static commit => commit.Attempt);

    private static string Named(IEnumerable<string> names)
    {
        var all = names.ToArray();
        return string.Join(", ", all.Take(MostNamed)) + (all.Length > MostNamed ? $" and {all.Length - MostNamed} more" : "");
    }
}

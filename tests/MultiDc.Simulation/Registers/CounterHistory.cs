using System.Globalization;
using MultiDc.Server.Registers;

namespace MultiDc.Simulation.Registers;

/// <summary>
/// The checks of the counter. The additions that are under way at a proposer add different powers of two. So the difference between a
/// state and its parent tells which of them it contains, without a look into the proposer.
/// </summary>
internal sealed class CounterHistory(Chain chain, Violations violations)
{
    private const int Bits = 32;

    private readonly List<Addition> additions = [];
    private readonly Addition?[] latest = new Addition?[RegisterPlan.Proposers * Bits];
    private readonly int[] nextBits = new int[RegisterPlan.Proposers];

    /// <summary>The greatest number that a client has heard.</summary>
    public long Floor { get; private set; }

    public Addition Begin(int proposer)
    {
        int bit;
        do
        {
            bit = nextBits[proposer]++ % Bits;
        }
        while (latest[(proposer * Bits) + bit] is { Result: null });

        additions.Add(latest[(proposer * Bits) + bit] = new(additions.Count, 1L << bit, Floor));
        return additions[^1];
    }

    public void NoteState(int proposer, ChainState state)
    {
        var added = NumberOf(state) - NumberOf(state.Parent!);
        for (var bit = 0; bit < Bits; bit++)
        {
            if ((added & (1L << bit)) != 0)
            {
                latest[(proposer * Bits) + bit]!.States.Add(state);
            }
        }
    }

    public void End(Addition addition, WriteResult result)
    {
        addition.Result = result;
        if (result is AppliedNumber applied)
        {
            Hear(applied.Number, addition.Floor + addition.Delta);
        }
    }

    /// <summary>Compares all answers with the chain. The last operation must have been a read.</summary>
    public void Check()
    {
        var (decided, sum) = (chain.Tip.Lineage.ToHashSet(), 0L);
        foreach (var addition in additions)
        {
            var states = addition.States.FindAll(decided.Contains);
            if (states.Count > 1 || (states.Count == 0 && addition.Result is Applied))
            {
                violations.Report("OnceInChain", $"addition {addition.Id} is {states.Count} times in the chain: {addition.Result}");
            }

            if (addition.States.Count > 0 && addition.Result is Rejected)
            {
                violations.Report("RejectedIsFinal", $"an accept has carried addition {addition.Id}: {addition.Result}");
            }

            // A state holds several additions, so the answer lies between its parent and it.
            if (addition.Result is AppliedNumber { Number: var told }
                && (told < NumberOf(states[0].Parent!) + addition.Delta || told > NumberOf(states[0])))
            {
                violations.Report("CounterSum", $"addition {addition.Id} was told {told}, but its state has {NumberOf(states[0])}");
            }

            sum += states.Count * addition.Delta;
        }

        if (Floor != sum)
        {
            violations.Report("CounterSum", $"the counter is {Floor}, but the additions in the chain make {sum}");
        }
    }

    /// <summary>Notes a number that a client hears, and the least that real time allows.</summary>
    public void Hear(long number, long least)
    {
        if (number < least)
        {
            violations.Report(nameof(LinearizableHistory), $"the counter answers {number}, but earlier answers make it at least {least}");
        }

        Floor = Math.Max(Floor, number);
    }

    private static long NumberOf(ChainState state) =>
        RegisterValue.Decode(state.State.Value, 0) is { Version: > 0 } value
            ? long.Parse(value.Value.Span, CultureInfo.InvariantCulture) : 0;

    /// <param name="Id">Its place among all additions.</param>
    /// <param name="Delta">What it adds.</param>
    /// <param name="Floor">The <see cref="CounterHistory.Floor"/> when it began.</param>
    internal sealed record Addition(int Id, long Delta, long Floor)
    {
        /// <summary>The states that were made with it.</summary>
        public List<ChainState> States { get; } = [];

        /// <summary>Null while it is under way.</summary>
        public WriteResult? Result { get; set; }
    }
}

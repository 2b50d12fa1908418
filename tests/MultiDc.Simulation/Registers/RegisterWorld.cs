using System.Collections.Immutable;
using MultiDc.Linearizability;
using MultiDc.Raft.Paxos;
using MultiDc.Ring;

namespace MultiDc.Simulation.Registers;

/// <summary>One keyspace of registers in virtual time: the product's proposers and acceptors, and the network between them.</summary>
internal sealed class RegisterWorld : IDisposable
{
    public const int CounterKey = 0;
    public const int TextKey = 1;

    private readonly Func<int, int, TimeSpan> roundTrip;
    private readonly List<SimulatedAcceptor[]> generations = [];

    /// <param name="plan">The settings.</param>
    /// <param name="random">The only source of chance.</param>
    /// <param name="roundTrip">The round trip between two datacenters.</param>
    /// <param name="log">Gets everything that happens. Null: nobody reads it.</param>
    public RegisterWorld(RegisterPlan plan, RunRandom random, Func<int, int, TimeSpan> roundTrip, TextWriter? log = null)
    {
        (Plan, Random, this.roundTrip, Log) = (plan, random, roundTrip, log);
        Chains = [new(Violations), new(Violations)];
        Counter = new(Chains[CounterKey], Violations);
        Ring = AddGeneration(plan.Acceptors, [Acceptor.Initial, Acceptor.Initial]);
        Proposers = [.. Enumerable.Range(0, RegisterPlan.Proposers).Select(datacenter => new SimulatedProposer(this, datacenter))];
    }

    public RegisterPlan Plan { get; }

    public RunRandom Random { get; }

    public TextWriter? Log { get; }

    public EventQueue Events { get; } = new();

    public Violations Violations { get; } = new();

    /// <summary>By key.</summary>
    public Chain[] Chains { get; }

    public CounterHistory Counter { get; }

    /// <summary>The operations on the key with text.</summary>
    public List<Operation> History { get; } = [];

    public SimulatedProposer[] Proposers { get; }

    /// <summary>The newest ring. Proposers learn of it late.</summary>
    public RingSnapshot Ring { get; set; }

    /// <summary>The newest set of acceptors.</summary>
    public SimulatedAcceptor[] Acceptors => generations[^1];

    public bool HasFaults { get; set; } = true;

    /// <summary>How often each <see cref="RegisterEvent"/> has happened.</summary>
    public long[] Counts { get; } = new long[Enum.GetValues<RegisterEvent>().Length];

    public TimeSpan RoundTrip(int from, int to) => roundTrip(Math.Min(from, to), Math.Max(from, to));

    public void Count(RegisterEvent happened) => Counts[(int)happened]++;

    public void Say(string what) => Log?.WriteLine($"{Events.Now.TotalMilliseconds,10:0.000} ms  {what}");

    /// <summary>Creates a set of acceptors that all hold these rows, one for each key. Returns the ring that names them.</summary>
    public RingSnapshot AddGeneration(int acceptors, Acceptor[] rows)
    {
        generations.Add([.. Enumerable.Range(0, acceptors).Select(_ => new SimulatedAcceptor(rows))]);
        ImmutableArray<DatacenterId> datacenters = [.. Enumerable.Range(0, acceptors).Select(static i => new DatacenterId($"dc{i}"))];
        var generation = (ulong)generations.Count;
        return new(new(generation), [], [KeyspaceDescriptor.OfRegisters("flags", datacenters) with { AcceptorGeneration = generation }]);
    }

    /// <summary>Carries a request to an acceptor, and its reply back. Both may arrive never, late or twice.</summary>
    public void Call(int from, ulong generation, int to, int key, AcceptorRequest request, Action<AcceptorReply?> answer)
    {
        var acceptors = generations[(int)generation - 1];
        Carry(from, to, () =>
        {
            var reply = acceptors[to].Ask(key, request);
            if (Log is not null)
            {
                Say($"key {key}: proposer {from} asks acceptor {to} of set {generation}: {PaxosText.Of(request)}: {PaxosText.Of(reply)}");
            }

            if (request is Accept accept && reply is Accepted)
            {
                Chains[key].Vote(generation, to, acceptors.Length, accept.Ballot);
            }

            Carry(to, from, () => answer(reply));
        });
    }

    /// <summary>Lets time pass until the condition holds.</summary>
    public void RunUntil(Func<bool> condition)
    {
        // A test's context would take the proposers' continuations to other threads.
        var (limit, context) = (Events.Now + TimeSpan.FromHours(1), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            while (!condition())
            {
                if (!Events.TryStep() || Events.Now > limit)
                {
                    Violations.Report("Progress", "an operation is never answered");
                }

                Violations.ThrowIfAny();
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    public void Dispose() => Array.ForEach(Proposers, static proposer => proposer.Dispose());

    private void Carry(int from, int to, Action arrive)
    {
        var copies = !HasFaults ? 1 : Random.Chance(Plan.LostShare) ? 0 : Random.Chance(Plan.DoubledShare) ? 2 : 1;
        for (var copy = 0; copy < copies; copy++)
        {
            var delay = RoundTrip(from, to) * (0.5 + (0.05 * Random.NextFraction()));
            var isLate = copy > 0 || (HasFaults && Random.Chance(Plan.LateShare));
            Events.After(isLate ? delay + Random.Around(TimeSpan.FromMilliseconds(Random.PickOf(5, 100))) : delay, arrive);
        }
    }
}

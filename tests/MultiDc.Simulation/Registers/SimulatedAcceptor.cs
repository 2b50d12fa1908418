using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>An acceptor that keeps its rows as bytes. It writes before it answers, so a crash only takes it away for a while.</summary>
/// <param name="initial">The first row of each key.</param>
internal sealed class SimulatedAcceptor(Acceptor[] initial)
{
    private readonly byte[][] rows = Array.ConvertAll(initial, PaxosCodec.Encode);

    public bool IsDown { get; set; }

    public bool IsSealed { get; set; }

    public Acceptor RowOf(int key) => PaxosCodec.Decode<Acceptor>(rows[key]);

    /// <returns>Null if it does not serve.</returns>
    public AcceptorReply? Ask(int key, AcceptorRequest request)
    {
        if (IsDown || IsSealed)
        {
            return null;
        }

        var before = RowOf(key);
        var (after, reply) = before.Handle(request);
        if (!ReferenceEquals(after, before))
        {
            rows[key] = PaxosCodec.Encode(after);
        }

        return reply;
    }
}

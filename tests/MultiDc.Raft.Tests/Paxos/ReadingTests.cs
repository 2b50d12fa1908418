using MultiDc.Raft.Paxos;

namespace MultiDc.Raft.Tests;

/// <summary>A read that meets a write. Neither may cost the other an attempt. The simulator checks only that both are safe.</summary>
public sealed class ReadingTests
{
    private static readonly Ballot Writer = new(5, 1);
    private static readonly Accept Write = new(Writer, RegisterState.Initial.Then(Writer, "x"u8.ToArray()), ReservesNext: true);

    [Fact]
    public void A_read_is_confirmed_by_an_acceptor_that_has_got_the_write_meanwhile()
    {
        var (reading, repeated) = PeekAtOneThatLags();
        var caughtUp = Acceptor.Initial.Handle(Write).After;
        var (after, reply) = caughtUp.Handle(repeated);
        Assert.Same(caughtUp, after);
        Assert.Equal(new Decided(Writer, Write.State), reading.Receive(1, repeated, reply));
    }

    [Fact]
    public void A_write_is_accepted_by_an_acceptor_that_a_read_has_told_of_it()
    {
        var (after, reply) = Acceptor.Initial.Handle(PeekAtOneThatLags().Repeated).After.Handle(Write);
        Assert.Equal((Writer.Next, new Accepted()), (after.Promised, reply));
    }

    private static (Reading Reading, AcceptorRequest Repeated) PeekAtOneThatLags()
    {
        Reading reading = new(3);
        var peek = Assert.IsType<Broadcast>(reading.Begin()).Request;
        Assert.Null(reading.Receive(0, peek, Acceptor.Initial.Handle(Write).After.Handle(peek).Reply));
        return (reading, Assert.IsType<Broadcast>(reading.Receive(1, peek, Acceptor.Initial.Handle(peek).Reply)).Request);
    }
}

using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>Messages of Paxos in a few words. A state is named by the ballot that has made it.</summary>
internal static class PaxosText
{
    public static string Of(AcceptorRequest request) => request switch
    {
        Prepare prepare => $"prepare {prepare.Ballot}",
        Accept accept => $"accept {accept.Ballot}, {Of(accept.State)}{(accept.ReservesNext ? ", reserve" : "")}",
        _ => "peek",
    };

    public static string Of(AcceptorReply? reply) => reply switch
    {
        Promise promise => $"has accepted {promise.Accepted}, {Of(promise.State)}",
        Refusal refusal => $"refused for {refusal.Promised}",
        Accepted => "accepted",
        _ => "no answer",
    };

    private static string Of(RegisterState state) => $"state {state.Recent.LastOrDefault()}";
}

namespace MultiDc.Raft.Tests;

public sealed class MissedLeaderStateTests
{
    private readonly MissedLeader missed = new();

    [Fact]
    public void A_missed_leader_is_found_when_it_is_heard_and_not_when_another_is()
    {
        missed.Miss(new(2));
        missed.Hear(Heartbeat(from: 3, term: 5));
        Assert.Equal(new(2), missed.Id);
        missed.Hear(Heartbeat(from: 2, term: 5));
        Assert.Equal(ReplicaId.None, missed.Id);
    }

    [Fact]
    public void What_it_sent_before_its_process_was_gone_is_no_sign_of_life()
    {
        missed.Miss(new(2));
        missed.ExpectLateWords(new(5), ticks: 1, slow: false);
        missed.Hear(Heartbeat(from: 2, term: 5));
        Assert.Equal(new(2), missed.Id);
        Assert.False(missed.IsLateWord(Heartbeat(from: 2, term: 6)));
        Assert.False(missed.IsLateWord(Heartbeat(from: 3, term: 5)));

        missed.Tick();
        missed.Hear(Heartbeat(from: 2, term: 5));
        Assert.Equal(ReplicaId.None, missed.Id);
    }

    private static HeartbeatRequest Heartbeat(ulong from, ulong term) => new(new(from), new(1), new(term), LogIndex.Zero, 1);
}

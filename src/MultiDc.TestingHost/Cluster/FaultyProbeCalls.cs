using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.TestingHost.Cluster;

/// <summary>A probe stands for a heartbeat and its answer. If the rules lose one of these, the probe confirms nothing.</summary>
internal sealed class FaultyProbeCalls(IProbeCalls inner, RaftFaults faults) : IProbeCalls
{
    public async Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions)
    {
        var answers = await inner.ProbeAsync(via, questions);
        return [.. answers.Zip(questions, (answer, question) => answer && !Loses(question))];
    }

    private bool Loses(ProbeQuestion question) =>
        faults.Loses(question.Leader, question.Follower.Place) || faults.Loses(question.Follower, question.Leader.Place);
}

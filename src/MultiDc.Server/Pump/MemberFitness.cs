using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>What the other members of a group last reported about their silos and stores. Any thread may use it.</summary>
internal sealed class MemberFitness
{
    private ImmutableDictionary<ReplicaId, Report> reported = ImmutableDictionary<ReplicaId, Report>.Empty;

    public Fitness Of(ReplicaId member) => Find(member).Fitness;

    /// <inheritdoc cref="ReplicaFrame.IsWriting"/>
    public bool IsWriting(ReplicaId member) => Find(member).IsWriting;

    public void Learn(ReplicaId member, ReplicaFrame frame)
    {
        var report = new Report(frame.Fitness, frame.IsWriting);
        if (Find(member) != report)
        {
            ImmutableInterlocked.Update(ref reported, static (all, one) => all.SetItem(one.member, one.report), (member, report));
        }
    }

    private Report Find(ReplicaId member) => reported.TryGetValue(member, out var report) ? report : default;

    private readonly record struct Report(Fitness Fitness, bool IsWriting);
}

using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>Names an answer of a silo.</summary>
/// <param name="Process">The process that has given it.</param>
/// <param name="Count">How many it had given by then.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReportMark")]
internal readonly record struct ReportMark([property: Id(0)] Guid Process, [property: Id(1)] long Count);

/// <summary>What has changed about the replicas of a silo.</summary>
/// <param name="Mark">The mark of this answer.</param>
/// <param name="IsWhole">True if these are all replicas. False if those that are missing are as before.</param>
/// <param name="Replicas">The replicas.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaChanges")]
internal sealed record ReplicaChanges(
    [property: Id(0)] ReportMark Mark, [property: Id(1)] bool IsWhole, [property: Id(2)] ImmutableArray<ReplicaReport> Replicas)
{
    [NonSerialized]
    private int? leaders;

    /// <summary>How many of the replicas lead.</summary>
    public int Leaders => leaders ??= Replicas.Count(static replica => (replica.Part & GroupPart.Leader) != 0);

    /// <summary>The same with all replicas. The same list as before if nothing has changed.</summary>
    /// <param name="before">What the caller had. Null: nothing.</param>
    public ReplicaChanges After(ReplicaChanges? before)
    {
        if (IsWhole || before is null)
        {
            return this;
        }

        if (Replicas.IsEmpty)
        {
            return before with { Mark = Mark };
        }

        var changed = Replicas.Select(static report => report.Key).ToHashSet();
        return new(Mark, true, [.. before.Replicas.Where(report => !changed.Contains(report.Key)), .. Replicas]);
    }
}

using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Operations;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.Doctor;

/// <summary>Grain indexes whose queries fail or may have missed grains, and indexes that nobody uses.</summary>
internal static class IndexChecks
{
    private const string Page = "docs/operate/troubleshooting.md#a-grain-query-fails";

    public static IEnumerable<Finding> Of(SystemFacts facts) =>
        facts.Indexes.SelectMany(index => new[] { OfHealth(facts, index), OfAudit(index) }).OfType<Finding>();

    private static Finding? OfHealth(SystemFacts facts, IndexFacts index)
    {
        var status = index.Observed.Status;
        var silo = $"silo {Shown.Quoted(status.Worker?.Silo ?? "")}";
        var problem = Safe(status.Problem ?? "");
        var effect = status.State == IndexState.Ready ? "its queries will fail if too many marks accumulate" : "its queries fail";
        return index.Observed.Health switch
        {
            IndexHealth.Undeclared when !IsReplaced(facts, index) => OfUndeclared(facts, index),
            IndexHealth.UnreadableState => Warning(
                $"{Name(index)} has a state that cannot be indexed, so its queries fail. {problem}",
                $"Deploy a version that can read and index this state, or rewrite or clear the state: {Page}"),
            IndexHealth.Failing => Warning(
                $"{Name(index)} is stuck, so {effect}. Its {silo} reports: {problem}",
                $"Fix that cause. The silo retries automatically: {Page}"),
            IndexHealth.Stalled => Warning(
                $"{Name(index)} is stuck, so {effect}. {DescribeLack(status)}, and {silo} has made no progress for "
                + $"{index.Observed.Age.TotalSeconds:0} s",
                $"Check whether that silo is overloaded or the selector hangs. If you restart it, another silo continues: {Page}"),
            _ => null,
        };
    }

    // The silo of the copy that replaces it drops it.
    private static bool IsReplaced(SystemFacts facts, IndexFacts index) => facts.Indexes.Any(other =>
        other.Application == index.Application && other.Keyspace == index.Keyspace && other.Observed.Status.Worker is not null
        && IndexIds.DeclaredOf(other.Observed.Status.Id) == IndexIds.DeclaredOf(index.Observed.Status.Id));

    private static Finding OfUndeclared(SystemFacts facts, IndexFacts index)
    {
        var status = index.Observed.Status;
        var drop = facts.Command($"grains indexes {index.Application} --keyspace {index.Keyspace} --drop {status.Id}");
        var remedy = $"{drop}    # or start a silo that declares it";
        if (status.State is IndexState.Behind or IndexState.Incomplete)
        {
            return Warning(
                $"{Name(index)} is stuck, because no silo declares it. {DescribeLack(status)}, so its queries would fail", remedy);
        }

        if (status.State == IndexState.Leftover)
        {
            return new(Severity.Note, Check.Indexes, $"{Name(index)} has only unused keys left, and no silo declares it", remedy);
        }

        // Without marks, the application may simply be stopped.
        return new(
            status.Marks > 0 ? Severity.Warning : facts.AdviceSeverity, Check.Indexes,
            $"{Name(index)} is not declared by any running silo. Every write of its state also stores a mark, and nothing removes the "
            + $"marks. It has {status.Marks} so far",
            remedy);
    }

    private static Finding? OfAudit(IndexFacts index)
    {
        if (index.Observed.Status is not { Worker: not null, Audit: { Missing: > 0 } audit })
        {
            return null;
        }

        return Warning(
            $"{Name(index)} lacked the entries of {Counted.Of(audit.Missing, "state")} at its daily audit, so queries may have missed "
            + "grains. The audit has caused a rebuild",
            "Make sure that the indexed value depends only on the stored state: docs/develop/queries.md");
    }

    private static string Name(IndexFacts index) =>
        $"Index {index.Observed.Status.Id} of application {index.Application} in keyspace {index.Keyspace}";

    private static string DescribeLack(IndexStatus status) => status.State == IndexState.Behind
        ? $"It has more than {TrackerRules.MaxMarks} marks"
        : $"It is complete in {status.CompleteShards} of {Counted.Of(status.Shards, "shard")}";

    private static Finding Warning(string text, string remedy) => new(Severity.Warning, Check.Indexes, text, remedy);
}

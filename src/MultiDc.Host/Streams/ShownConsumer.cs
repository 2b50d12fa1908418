using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Metadata;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.Streams;

/// <summary>A row of <c>multidc streams consumers</c>, and its JSON output.</summary>
internal sealed record ShownConsumer(string Class, string[] Namespaces, string[] Clusters)
{
    private const string ExactMatch = "namespace:";

    public static ShownConsumer Of(IGrouping<string, ImplicitConsumer> versions, ApplicationView view)
    {
        var patterns = versions.SelectMany(static version => version.Bindings)
            .Select(static binding => binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamBindingPatternKey, ""))
            .Select(static pattern => pattern.StartsWith(ExactMatch, StringComparison.Ordinal) ? pattern[ExactMatch.Length..] : pattern);
        var clusters = view.ConsumerHostsOf(GrainType.Create(versions.Key)).Select(static silo => silo.Cluster);
        return new(
            versions.Key, [.. patterns.Distinct().Order(StringComparer.Ordinal)], [.. clusters.Distinct().Order(StringComparer.Ordinal)]);
    }

    public string[] ToCells() => [Safe(Class), Safe(string.Join(", ", Namespaces)), Safe(string.Join(", ", Clusters.DefaultIfEmpty("-")))];
}

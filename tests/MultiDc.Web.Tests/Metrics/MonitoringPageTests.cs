using System.Text.RegularExpressions;
using MultiDc.Web.Metrics;

namespace MultiDc.Web.Tests.Metrics;

/// <summary>docs/reference/metrics.md lists every metric of the code. MULTIDC_REWRITE=1 writes the list again.</summary>
[Trait("Check", "true")]
public sealed partial class MonitoringPageTests
{
    private const string Begin = "<!-- metrics: begin -->\n";
    private const string End = "<!-- metrics: end -->";

    [Fact]
    public void The_page_lists_the_metrics_of_the_code()
    {
        var root = Repository.Root;
        var page = Path.Combine(root, "docs", "reference", "metrics.md");
        var text = File.ReadAllText(page);
        var (from, to) = (text.IndexOf(Begin, StringComparison.Ordinal) + Begin.Length, text.IndexOf(End, StringComparison.Ordinal));
        var instruments = Directory.EnumerateFiles(Path.Combine(root, "src"), "*.cs", SearchOption.AllDirectories)
            .Where(static file => !BuildOutput().IsMatch(file))
            .SelectMany(static file => Creation().Matches(File.ReadAllText(file)))
            .Select(static match => Describe(match))
            .Distinct().Order(StringComparer.Ordinal).ToArray();
        var list =
            "| instrument | in Prometheus | type | what it tells |\n|---|---|---|---|\n"
            + string.Concat(instruments.Select(static line => line + "\n"));
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllText(page, text[..from] + list + text[to..]);
            return;
        }

        Assert.Equal(list, text[from..to]);
    }

    private static string Describe(Match creation)
    {
        var (kind, name) = (creation.Groups["kind"].Value, creation.Groups["name"].Value);

        // Names, units and descriptions are the literals of the call, in this order. Labels and callbacks have no text of their own.
        var texts = Literal().Matches(creation.Groups["rest"].Value).Select(static literal => literal.Groups[1].Value).ToArray();
        var unit = texts.FirstOrDefault(static text => text is "s" or "By" || text.StartsWith('{'));
        var description = texts.Last();
        Assert.True(description.EndsWith('.'), $"{name} needs a description that is a sentence: {description}");
        var isCounter = kind is "Counter" or "ObservableCounter";
        var type = isCounter ? "counter" : kind == "Histogram" ? "histogram" : "gauge";
        return $"| `{name}` | `{PrometheusName.Of(name, unit, isCounter)}` | {type} | {description.TrimEnd('.')} |";
    }

    [GeneratedRegex(@"meter\??\.Create(?<kind>\w+?)(<\w+>)?\(\s*""(?<name>multidc\.[^""]+)""(?<rest>.*?)\);", RegexOptions.Singleline)]
    private static partial Regex Creation();

    [GeneratedRegex(@"""([^""]*)""")]
    private static partial Regex Literal();

    [GeneratedRegex(@"[\\/](bin|obj)[\\/]")]
    private static partial Regex BuildOutput();
}

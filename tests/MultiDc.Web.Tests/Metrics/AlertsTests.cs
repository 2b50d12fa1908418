using System.Text.RegularExpressions;

namespace MultiDc.Web.Tests.Metrics;

/// <summary>The alerts and dashboards of infra/monitoring.</summary>
[Trait("Tier", "quick")]
public sealed partial class AlertsTests
{
    private static readonly string Folder = Repository.PathOf("infra", "monitoring");

    private static string[] Alerts => All(Alert(), File.ReadAllText(Path.Combine(Folder, "alerts.yml")));

    [PrometheusFact]
    [Trait("Tier", "system")]
    public async Task They_pass_the_tests_of_Prometheus_and_Alertmanager()
    {
        var check = await new TestProcess("bash", Path.Combine(Folder, "check.sh")).RunAsync();
        Assert.True(check.ExitCode == 0, check.All);
    }

    /// <summary>A rule or a panel with a wrong name finds nothing, and nobody notices.</summary>
    [Fact]
    [Trait("Check", "true")]
    public void They_name_only_metrics_that_exist()
    {
        var known = All(Metric(), Repository.Read("docs", "reference", "metrics.md"))
            .Concat(All(Metric(), File.ReadAllText(Path.Combine(Folder, "backup-age.sh")))).ToHashSet();
        foreach (var file in Directory.EnumerateFiles(Path.Combine(Folder, "dashboards"))
            .Append(Path.Combine(Folder, "alerts.yml")).Append(Path.Combine(Folder, "alerts.test.yml")))
        {
            var named = All(Metric(), File.ReadAllText(file));
            Assert.NotEmpty(named);
            Assert.All(named, name => Assert.True(
                known.Contains(name) || known.Contains(PartOfHistogram().Replace(name, "")), $"{file}: there is no metric {name}"));
        }
    }

    [Fact]
    [Trait("Check", "true")]
    public void Each_alert_has_a_section_that_says_what_to_do_and_a_test_in_which_it_fires()
    {
        Assert.NotEmpty(Alerts);
        Assert.Equal(Alerts, All(Section(), Repository.Read("docs", "alerts.md")));
        var links = Alerts.Select(static alert => $"docs/alerts.md#{alert.ToLowerInvariant()}").ToArray();
        Assert.Equal(links, All(Runbook(), File.ReadAllText(Path.Combine(Folder, "alerts.yml"))));
        Assert.Empty(links.Except(All(Runbook(), File.ReadAllText(Path.Combine(Folder, "alerts.test.yml")))));
    }

    private static string[] All(Regex pattern, string text) => [.. pattern.Matches(text).Select(static match => match.Groups[1].Value)];

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();

    [GeneratedRegex(@"runbook: (\S+)")]
    private static partial Regex Runbook();

    [GeneratedRegex(@"^## (MultiDc\w+)$", RegexOptions.Multiline)]
    private static partial Regex Section();

    [GeneratedRegex(@"\b(multidc_\w+)")]
    private static partial Regex Metric();

    [GeneratedRegex("_(bucket|sum|count)$")]
    private static partial Regex PartOfHistogram();
}

/// <summary>A test that needs promtool and amtool. <c>tests/run.sh --all</c> installs them.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PrometheusFactAttribute : FactAttribute
{
    public PrometheusFactAttribute()
    {
        string[] missing = [.. new[] { "promtool", "amtool" }.Where(static program => !TestProcess.IsOnPath(program))];
        Skip = missing.Length == 0 ? null
            : $"{string.Join(" and ", missing)} cannot be found; they are in Debian's prometheus and prometheus-alertmanager";
    }
}

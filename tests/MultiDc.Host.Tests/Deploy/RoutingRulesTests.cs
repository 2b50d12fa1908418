using System.Net;
using MultiDc.Host.Pods;

namespace MultiDc.Host.Tests.Deploy;

[Trait("Tier", "quick")]
public sealed class RoutingRulesTests
{
    /// <summary>Each word is a pod: r if it is routed, m if its silo is a member, d if Kubernetes says that it is down.</summary>
    [Theory]
    [InlineData("rm rm", "")]
    [InlineData("rm r", "1")]
    [InlineData("rm rmd", "1")]
    [InlineData("rm m", "1")]
    [InlineData("rm md", "")]
    [InlineData("r m", "1 0")]
    [InlineData("rmd r", "")]
    public void Only_serving_pods_are_routed_and_no_change_empties_a_Service(string states, string changes)
    {
        var words = states.Split(' ');
        SiloPod[] pods = [.. words.Select(static (word, i) => new SiloPod($"{i}", "1", new(i), word.Contains('r'), word.Contains('d')))];
        HashSet<IPAddress> members = [.. pods.Where((_, i) => words[i].Contains('m')).Select(static pod => pod.Address!)];
        Assert.Equal(changes, string.Join(' ', RoutingRules.FindChanges(pods, members).Select(static pod => pod.Name)));
    }
}

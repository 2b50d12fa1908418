using MultiDc.Upgrade.Tests;
using Xunit.Abstractions;

namespace MultiDc.StateCorpus.Tests;

/// <summary>Runs the corpus. In the gate and in groups, the preparation of the upgrade tests has already built the releases.</summary>
[Trait("Tier", "system")]
public sealed class CorpusTests(ITestOutputHelper output)
{
    [EarlierReleaseFact]
    public Task States_and_values_come_back_at_least_as_well_as_in_the_latest_release() => CheckAsync([Release.All[^1].Version]);

    [EarlierReleaseFact, Trait("Group", "compatibility")]
    public Task States_and_values_come_back_at_least_as_well_as_in_older_releases() =>
        CheckAsync(Release.All.Select(static release => release.Version).SkipWhile(static version => version != "0.4.0").SkipLast(1));

    private async Task CheckAsync(IEnumerable<string> versions)
    {
        List<string> libraries = [];
        foreach (var version in versions)
        {
            var prepared = await new TestProcess("bash", Repository.PathOf("tests/MultiDc.Upgrade.Tests/prepare.sh"), version).RunAsync();
            libraries.Add(Path.Combine(prepared.EnsureSuccess().Output.TrimEnd('\n'), "..", "libraries"));
        }

        Assert.NotEmpty(libraries);
        var program = Path.Combine(AppContext.BaseDirectory, "MultiDc.StateCorpus.dll");
        var result = await new TestProcess("dotnet", program, "check", "--releases", string.Join(',', libraries)).RunAsync();
        Assert.True(result.ExitCode == 0, result.All);
        output.WriteLine(result.Output);
    }
}

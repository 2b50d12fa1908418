using MultiDc.Upgrade.Tests;
using Xunit.Abstractions;

namespace MultiDc.StateCorpus.Tests;

/// <summary>Runs the corpus.</summary>
[Trait("Tier", "system")]
public sealed class CorpusTests(ITestOutputHelper output)
{
    [Fact]
    public Task States_and_values_come_back_at_least_as_well_as_in_every_frozen_release() => CheckAsync();

    [Fact]
    public void Every_release_since_0_4_0_is_frozen() => Assert.All(
        Release.All.Select(static release => release.Version).SkipWhile(static version => version != "0.4.0"),
        static version => Assert.True(File.Exists(Repository.PathOf($"tests/MultiDc.StateCorpus/Frozen/{version}.json.gz"))));

    [EarlierReleaseFact, Trait("Group", "compatibility")]
    public async Task The_previous_release_reads_what_today_writes()
    {
        var libraries = (await Release.PreviousAsync()).Libraries;
        var work = Directory.CreateTempSubdirectory("multidc-corpus-").FullName;
        try
        {
            var program = Path.Combine(work, "program");
            var built = await new TestProcess(
                "dotnet", "build", Repository.PathOf("tests/MultiDc.StateCorpus"), "--configuration", "Release", "--output", program,
                "--artifacts-path", work, "--disable-build-servers", "-p:RunAnalyzers=false", $"-p:Libraries={libraries}").RunAsync();
            built.EnsureSuccess();
            await CheckAsync("--previous", program);
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }
    }

    private async Task CheckAsync(params string[] options)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "MultiDc.StateCorpus.dll");
        var result = await new TestProcess("dotnet", [program, "check", .. options]).RunAsync();
        Assert.True(result.ExitCode == 0, result.All);
        output.WriteLine(result.Output);
    }
}

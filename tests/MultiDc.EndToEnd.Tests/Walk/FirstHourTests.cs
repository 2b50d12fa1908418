using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>The pages for newcomers, walked from an empty folder: packages, a first program, and the loss of a datacenter.</summary>
public sealed class FirstHourTests(ITestOutputHelper output)
{
    private static readonly string FirstApplication = Repository.PathOf("docs", "tutorials", "first-application.md");
    private static readonly string Hosting = Repository.PathOf("docs", "develop", "hosting.md");

    [Fact]
    public void The_example_of_the_readme_is_the_program_that_the_production_tutorial_runs()
    {
        var example = Assert.Single(PageWalk.StepsOf(Repository.PathOf("README.md"), "## Example"), static step => step.IsProgram);
        Assert.Contains(example, PageWalk.StepsOf(ProductionTutorialTests.Page, "## 3. Create the application"));
    }

    [Fact]
    [Trait("Group", "scenarios")]
    public async Task What_the_pages_tell_a_newcomer_to_do_leads_to_what_they_promise()
    {
        await using var newcomer = new Newcomer(output);
        await newcomer.FollowAsync(PageWalk.StepsOf(FirstApplication, "## Install MultiDc"));
        await newcomer.FollowAsync(PageWalk.StepsOf(FirstApplication, "## Create the application"));
        await newcomer.FollowAsync(PageWalk.StepsOf(FirstApplication, "## Run it"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Hosting, "### Start three silos"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Hosting, "### Connect a web application"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Hosting, "### Kill a datacenter"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Hosting, "### Recover from a lost disk"));

        // What comes with the packages.
        var settings = await File.ReadAllTextAsync(newcomer.PathOf("silo/bin/Debug/net11.0/silo.runtimeconfig.json"));
        Assert.Contains("\"System.GC.Gen0MaxBudget\": 67108864", settings, StringComparison.Ordinal);
        Assert.Contains("\"System.Threading.ThreadPool.UnfairSemaphoreSpinLimit\": 0", settings, StringComparison.Ordinal);
        Assert.All(
            Directory.GetDirectories(newcomer.Unpacked, "multidc*"),
            static package => Assert.Single(Directory.GetFiles(package, "README.md", SearchOption.AllDirectories)));

        await newcomer.InterruptAsync();
        await newcomer.FollowAsync(PageWalk.StepsOf(Hosting, "### Clean up"));
        Assert.Empty(Directory.GetDirectories(newcomer.Unpacked, "multidc*"));
        Assert.False(Directory.Exists(newcomer.PathOf("silo")) || Directory.Exists(newcomer.PathOf("web")));

        await newcomer.FollowAsync(PageWalk.StepsOf(FirstApplication, "## Clean up"));
        Assert.False(Directory.Exists(newcomer.PathOf("hello")) || Directory.Exists(newcomer.PathOf("multidc-packages")));
        Assert.Empty(Directory.GetFileSystemEntries(newcomer.PathOf(".dotnet/tools"), "multidc*"));
    }
}

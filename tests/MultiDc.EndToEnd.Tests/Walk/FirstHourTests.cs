using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>The pages for newcomers, walked from an empty folder: packages, a first program, and the loss of a datacenter.</summary>
public sealed class FirstHourTests(ITestOutputHelper output)
{
    [Fact]
    public async Task What_the_pages_tell_a_newcomer_to_do_leads_to_what_they_promise()
    {
        await using var newcomer = new Newcomer(output);
        await newcomer.FollowAsync(PageWalk.StepsOf(Repository.PathOf("README.md"), "## Start"));
        var application = Repository.PathOf("docs", "develop", "application.md");
        await newcomer.FollowAsync(PageWalk.StepsOf(application, "## Three datacenters on one machine"));

        // What comes with the packages.
        var settings = await File.ReadAllTextAsync(newcomer.PathOf("silo/bin/Debug/net10.0/silo.runtimeconfig.json"));
        Assert.Contains("\"System.GC.Gen0MaxBudget\": 67108864", settings, StringComparison.Ordinal);
        Assert.Contains("\"System.Threading.ThreadPool.UnfairSemaphoreSpinLimit\": 0", settings, StringComparison.Ordinal);
        Assert.All(
            Directory.GetDirectories(newcomer.Unpacked, "multidc*"),
            static package => Assert.Single(Directory.GetFiles(package, "README.md", SearchOption.AllDirectories)));

        await newcomer.InterruptAsync();
        await newcomer.FollowAsync(PageWalk.StepsOf(application, "### Remove the example"));
        Assert.Empty(Directory.GetDirectories(newcomer.Unpacked, "multidc*"));
        Assert.False(Directory.Exists(newcomer.PathOf("silo")) || Directory.Exists(newcomer.PathOf("web")));

        await newcomer.FollowAsync(PageWalk.StepsOf(Repository.PathOf("README.md"), "### Remove the example"));
        Assert.False(Directory.Exists(newcomer.PathOf("hello")) || Directory.Exists(newcomer.PathOf("multidc-packages")));
        Assert.Empty(Directory.GetFileSystemEntries(newcomer.PathOf(".dotnet/tools"), "multidc*"));
    }
}

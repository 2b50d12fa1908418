using MultiDc.EndToEnd.Tests.Playground;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>Follows the global grain tutorial from an empty folder. The expected output is in the comments of its commands.</summary>
[Trait("Group", "operations")]
public sealed class FirstGlobalGrainTests(ITestOutputHelper output)
{
    private static readonly string FirstApplication = Repository.PathOf("docs", "tutorials", "first-application.md");
    private static readonly string Page = Repository.PathOf("docs", "tutorials", "first-global-grain.md");

    [Fact]
    public async Task The_cart_survives_a_killed_datacenter_and_returns_to_its_home()
    {
        await using var newcomer = new Newcomer(output);

        // Only this shell may see the playground's lock file. A compiler server would outlive the test, because no job owns it.
        var dataHome = Directory.CreateDirectory(newcomer.PathOf(".local/share")).FullName;
        await newcomer.FollowAsync([new($"export XDG_DATA_HOME='{dataHome}' UseSharedCompilation=false", IsProgram: false)]);

        await newcomer.FollowAsync(PageWalk.StepsOf(FirstApplication, "## Install MultiDc"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## 1. Create the application"));

        // The reader runs this command in a second terminal, and waits until the playground is ready.
        Assert.Equal("multidc playground", Assert.Single(PageWalk.StepsOf(Page, "## 2. Start MultiDc")).Text);
        await using var playground = await RunningPlayground.StartAsync(new() { ["XDG_DATA_HOME"] = dataHome });

        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## 3. Start two clusters"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## 4. Kill a datacenter"));

        // curl also exits with code 0 when the playground rejects a request.
        Assert.Equal("killed", await StateOfDc1Async(playground));

        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## 5. Bring the datacenter back"));
        await playground.UntilAsync("dc1 runs again", async () => await StateOfDc1Async(playground) == "running");

        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## 6. Clean up"));
        Assert.False(Directory.Exists(newcomer.PathOf("shop")));
    }

    private static async Task<string?> StateOfDc1Async(RunningPlayground playground) =>
        (await playground.DescribeAsync()).GetProperty("datacenters")[0].GetProperty("state").GetString();
}

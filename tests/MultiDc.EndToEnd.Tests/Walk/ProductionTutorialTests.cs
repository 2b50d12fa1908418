using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>Follows the recommended tutorial from a clone. The expected output is in the comments of its commands.</summary>
public sealed class ProductionTutorialTests(ITestOutputHelper output)
{
    internal static readonly string Page = Repository.PathOf("docs", "tutorials", "production.md");

    private static readonly string[] Setup =
        ["## 1. Install MultiDc", "## 2. Start the system", "## 3. Create the application", "## 4. Run it in two datacenters"];

    [Fact]
    public void The_setup_takes_at_most_ten_commands_and_one_package()
    {
        Step[] commands = [.. Setup.SelectMany(static heading => PageWalk.StepsOf(Page, heading)).Where(static step => !step.IsProgram)];

        Assert.InRange(commands.Length, 1, 10);
        Assert.Single(commands, static step => step.Text.Contains(" package "));
    }

    [Fact]
    public async Task All_ports_are_closed_the_cart_survives_a_killed_datacenter_and_the_production_check_passes()
    {
        await using var newcomer = new Newcomer(output);

        // A compiler server would outlive the test, because no job owns it.
        await newcomer.FollowAsync([new("export UseSharedCompilation=false", IsProgram: false)]);
        string[] trials = ["## 5. Kill a datacenter", "## 6. Restore a backup", "## 7. Check the system"];
        Step[] steps = [.. Setup.Concat(trials).SelectMany(static heading => PageWalk.StepsOf(Page, heading))];
        var kill = Array.FindIndex(steps, static step => step.Text.StartsWith("kill ", StringComparison.Ordinal));
        await newcomer.FollowAsync(steps[..kill]);

        // The remaining steps read the cart from the store, and so show that it is unchanged.
        using var ports = new TutorialPorts(newcomer);
        await ports.RequireClosedAsync();
        await newcomer.FollowAsync(steps[kill..]);

        var built = Directory.GetFiles(newcomer.PathOf("shop/bin"), "*", SearchOption.AllDirectories);
        Assert.DoesNotContain(built, static file => file.Contains("rocksdb", StringComparison.OrdinalIgnoreCase));
        Assert.Single(Directory.GetFiles(Path.Combine(newcomer.Unpacked, "multidc.orleans"), "*Schema.json", SearchOption.AllDirectories));

        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## Clean up"));
        Assert.False(Directory.Exists(newcomer.PathOf("prod")));
    }
}

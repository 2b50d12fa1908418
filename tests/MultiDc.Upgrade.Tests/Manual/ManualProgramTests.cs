namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>
/// The complete programs of the previous release's manual, built against today's libraries, answer as their pages say. They need the
/// ports that they name. <see cref="ProductionUpgradeTests"/> runs the program of the production tutorial.
/// </summary>
[Trait("Group", "compatibility")]
public sealed class ManualProgramTests
{
    [EarlierReleaseFact]
    public async Task The_first_application_counts_visits_across_a_crash()
    {
        using var sources = new ReleasedSources();
        var hello = await sources.BuildAsync(sources.ReadPage("docs/tutorials/first-application.md").Programs.Single(), "hello");
        await using (var first = await WebProgram.StartAsync(hello))
        {
            Assert.Equal((true, "1"), await first.SendAsync(HttpMethod.Post, "/visits"));
            Assert.Equal((true, "2"), await first.SendAsync(HttpMethod.Post, "/visits"));
        }

        await using var second = await WebProgram.StartAsync(hello);
        Assert.Equal((true, "3"), await second.SendAsync(HttpMethod.Post, "/visits"));
    }

    [EarlierReleaseFact]
    public async Task The_hosted_silos_keep_the_greeting_when_one_is_killed()
    {
        using var sources = new ReleasedSources();
        var programs = sources.ReadPage("docs/develop/hosting.md").Programs;
        var silo = await sources.BuildAsync(programs[0], "silo");
        var client = await sources.BuildAsync(programs[1], "web");
        await using var east = StartSilo("east");
        await using var west = StartSilo("west");
        await using var north = StartSilo("north");
        await Task.WhenAll(new[] { east, west, north }.Select(static one => one.WaitForLineAsync("Application started")));
        await using var web = await WebProgram.StartAsync(client);
        await web.ExpectAsync(HttpMethod.Put, "/greeting/hello", "Applied");

        east.Kill();
        await web.ExpectAsync(HttpMethod.Get, "/greeting", "hello");
        await web.ExpectAsync(HttpMethod.Put, "/greeting/still-here", "Applied");

        RunningProcess StartSilo(string datacenter) =>
            new TestProcess("dotnet", silo, datacenter) { Folder = sources.PathOf("silo") }.Start();
    }

    [EarlierReleaseFact]
    public async Task The_first_global_grain_moves_when_its_cluster_is_killed()
    {
        using var sources = new ReleasedSources();
        var shop = await sources.BuildAsync(sources.ReadPage("docs/tutorials/first-global-grain.md").Programs.Single(), "shop");

        // The playground's lock file and data stay in the test's folder.
        var own = Directory.CreateDirectory(sources.PathOf("playground")).FullName;
        var command = Release.Today.Command("playground");
        command.Environment["XDG_DATA_HOME"] = command.Environment["TMPDIR"] = own;
        await using var playground = command.Start();
        await playground.WaitForLineAsync("The playground is ready");

        await using var dc1 = await WebProgram.StartAsync(shop, "--datacenter", "dc1", "--silo-port", "11131");
        await using var dc2 = await WebProgram.StartAsync(shop, "--datacenter", "dc2", "--silo-port", "11132");
        await dc1.ExpectAsync(HttpMethod.Put, "/carts/ann/tea", "tea (active in shop-dc1)");
        await dc2.ExpectAsync(HttpMethod.Put, "/carts/ann/milk", "tea, milk (active in shop-dc1)");

        dc1.Kill();
        await dc2.ExpectAsync(HttpMethod.Put, "/carts/ann/bread", "tea, milk, bread (active in shop-dc2)");
    }

    [EarlierReleaseTheory]
    [InlineData("MultiDc.Fleet", "/reports", """{"device":"kettle","celsius":98.5}""", """{"name":"kettle","reports":""")]
    [InlineData("MultiDc.Shop", "/stock/apple/deliveries", """{"count":5}""", """{"article":"apple","count":5,"inCarts":0,"free":5}""")]
    public async Task A_sample_answers_the_first_request_of_its_page(string sample, string path, string json, string expected)
    {
        using var sources = new ReleasedSources();
        await using var program = await WebProgram.StartAsync(await sources.BuildAsync($"src/samples/{sample}"));
        await program.ExpectAsync(HttpMethod.Post, path, expected, json);
    }

    [EarlierReleaseFact]
    public async Task The_template_passes_its_own_test()
    {
        using var sources = new ReleasedSources();
        await sources.BuildAsync("src/templates/multidc/MultiDcApp.1.Web");
        var tests = await sources.BuildAsync("src/templates/multidc/MultiDcApp.1.Tests");

        var run = await new TestProcess("dotnet", "test", tests, "--", "RunConfiguration.TreatNoTestsAsError=true").RunAsync();
        Assert.True(run.ExitCode == 0, $"{run}");
    }
}

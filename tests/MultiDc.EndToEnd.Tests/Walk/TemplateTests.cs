using MultiDc.EndToEnd.Tests.Console;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>Follows the tutorial of <c>dotnet new multidc</c> outside the checkout, and kills a datacenter under its page.</summary>
public sealed class TemplateTests(ITestOutputHelper output)
{
    private const string Site = "http://localhost:5081";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly string FirstApplication = Repository.PathOf("docs", "tutorials", "first-application.md");
    private static readonly string Page = Repository.PathOf("docs", "tutorials", "template.md");

    [BrowserFact]
    [Trait("Group", "integrations")]
    public async Task The_solution_without_Aspire_passes_its_test_and_survives_a_killed_datacenter()
    {
        await using var newcomer = await InstallAsync();
        var steps = PageWalk.StepsOf(Page, "## Without Aspire");
        await newcomer.FollowAsync([.. steps.SkipLast(1)]);

        // The pipe stands in for the reader's terminal.
        await newcomer.FollowAsync([Command("mkfifo ~/input"), Command($"{steps[^1].Text} <> ~/input")]);

        // The launcher builds, and starts six processes. That must not use up the patience of the browser's script.
        await Poll.UntilAsync(
            "dc1 listens", () => GetAsync($"{Site}/health"), static seen => seen is not null, static _ => "no reply", 2 * Patience);
        await Browser.LookAsync("template.mjs", Site, output, "launcher", newcomer.PathOf("input"));

        await newcomer.FollowAsync([Command("echo quit > ~/input; wait $!")]);
        await RequireStoppedAsync(Site, "http://localhost:5082", "http://localhost:5083", "http://127.0.0.1:8090");
    }

    /// <summary>Aspire's orchestrator and dashboard are large downloads, so this is a long test.</summary>
    [BrowserFact]
    [Trait("Tier", "long")]
    public async Task The_Aspire_solution_passes_its_test_survives_a_killed_datacenter_and_keeps_its_data()
    {
        await using var newcomer = await InstallAsync();
        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## Create the solution"));
        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## Kill a datacenter"));
        await Browser.LookAsync("template.mjs", Site, output, "aspire", newcomer.PathOf("run-1.log"));

        await newcomer.InterruptAsync();
        await RequireStoppedAsync(Site, "http://localhost:5082", "http://localhost:5083");

        // Aspire's users add this call out of habit. It must not move the projects to dc1.
        await newcomer.FollowAsync([Command("sed -i 's/(multidc, datacenter)/&.WithReference(multidc)/' Shop.AppHost/AppHost.cs")]);
        await newcomer.FollowAsync(PageWalk.StepsOf(Page, "## Kill a datacenter"));
        await Poll.UntilAsync(
            "dc2 has a cluster", () => GetAsync("http://localhost:5082/carts/bob"), Has("shop-dc2"), static seen => $"{seen}", Patience);
        await Poll.UntilAsync("the cart is back", () => GetAsync($"{Site}/carts/ann"), Has("milk"), static seen => $"{seen}", Patience);
        await newcomer.InterruptAsync();

        static Func<string?, bool> Has(string item) => cart => cart?.Contains(item, StringComparison.Ordinal) == true;
    }

    private static Step Command(string text) => new(text, IsProgram: false);

    private static async Task RequireStoppedAsync(params string[] addresses)
    {
        foreach (var address in addresses)
        {
            await Poll.UntilAsync(
                $"{address} stops", () => GetAsync(address), static seen => seen is null, static _ => "a reply", Patience);
        }
    }

    /// <summary>Null if nothing responds.</summary>
    private static async Task<string?> GetAsync(string address)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        try
        {
            return await (await http.GetAsync(address)).Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private async Task<Newcomer> InstallAsync()
    {
        var newcomer = new Newcomer(output);
        try
        {
            // Any warning fails a build, including those of the recommended analyzers. Only this shell may see the playground's lock file.
            await newcomer.FollowAsync(
            [
                Command("export TreatWarningsAsErrors=true MSBuildTreatWarningsAsErrors=true AnalysisLevel=11.0-recommended"),
                Command("export XDG_DATA_HOME=~/.local/share UseSharedCompilation=false"),
                .. PageWalk.StepsOf(FirstApplication, "## Install MultiDc"),
            ]);
            return newcomer;
        }
        catch
        {
            await newcomer.DisposeAsync();
            throw;
        }
    }
}

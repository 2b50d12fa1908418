using System.Net;
using System.Net.NetworkInformation;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.EndToEnd.Tests.Walk;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Playground;

/// <summary>docs/tutorials/playground.md word for word, on the usual ports, and the end by <c>kill -9</c>.</summary>
[Trait("Group", "integrations")]
public sealed class PlaygroundPageTests(ITestOutputHelper output)
{
    // Where the playground leaves its lock. Clients in other test projects must not see it.
    private const string DataHome = "XDG_DATA_HOME";

    private static readonly string Page = Repository.PathOf("docs", "tutorials", "playground.md");

    [Fact]
    public async Task Programs_find_it_without_configuration_while_a_datacenter_is_killed_and_nothing_outlives_it()
    {
        var (home, before) = (new TemporaryFolder(), Environment.GetEnvironmentVariable(DataHome));
        Environment.SetEnvironmentVariable(DataHome, home.Path);
        try
        {
            // A setting that is meant for another silo.
            await using var playground = await RunningPlayground.StartAsync(
                new() { ["MULTIDC_MultiDc__DataFolder"] = home.File("other") });
            output.WriteLine(playground.Output);
            await CheckArrivalAsync(playground);
            await FollowPageAsync(playground);
            await CheckRefusalsAsync(playground);
            await KillAsync(playground);

            Assert.False(Directory.Exists(home.File("other")));
            Assert.Single(MultiDcClientOptions.Read(new ConfigurationManager()).Datacenters);
        }
        finally
        {
            Environment.SetEnvironmentVariable(DataHome, before);
        }

        home.Dispose();
    }

    private static async Task CheckArrivalAsync(RunningPlayground playground)
    {
        var page = await File.ReadAllTextAsync(Page);
        Assert.All(
            ["console", "Consul's API", "DNS", "connection string"],
            label => Assert.Contains($"{label,-17}  {playground.Said(label)}\n", page, StringComparison.Ordinal));

        var golden = Repository.PathOf("tests", "MultiDc.EndToEnd.Tests", "Playground", "playground.json");
        var described = Regex.Replace($"{await playground.DescribeAsync()}", "(?<=\"processId\":)\\d+", "1");
        Assert.Equal(string.Concat((await File.ReadAllTextAsync(golden)).Where(static one => !char.IsWhiteSpace(one))), described);

        int[] ports = [.. Enumerable.Range(30000, 12), 8090, 8500, 8600];
        var listening = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Where(one => ports.Contains(one.Port)).ToArray();
        Assert.Equal(ports.Order(), listening.Select(static one => one.Port).Order());
        Assert.All(listening, static one => Assert.Equal(IPAddress.Loopback, one.Address));
    }

    private async Task FollowPageAsync(RunningPlayground playground)
    {
        foreach (var step in PageWalk.StepsOf(Page, "## Lose a datacenter"))
        {
            if (step.Text.EndsWith("/restart", StringComparison.Ordinal))
            {
                await UseWithoutFirstDatacenterAsync(playground);
            }

            // The page's reader would try again if his machine were too busy for the command's time limit.
            await playground.UntilAsync(step.Text, async () =>
            {
                var script = $"multidc() {{ dotnet '{HostProcess.HostAssembly}' \"$@\" --timeout 60; }}; "
                    + step.Text.Replace("curl ", "curl -s ");
                var shell = await new TestProcess("sh", "-c", script).RunAsync();
                output.WriteLine($"{step.Text}: {shell.ExitCode}: {shell.All}");
                return shell.ExitCode == 0 && (step.Answer is null || shell.Output.Trim() == step.Answer);
            });
        }

        await playground.UntilAsync("dc1 runs again", async () =>
            (await playground.DescribeAsync()).GetProperty("datacenters")[0].GetProperty("state").GetString() == "running");
    }

    private static async Task UseWithoutFirstDatacenterAsync(RunningPlayground playground)
    {
        Assert.Equal("killed", (await playground.DescribeAsync()).GetProperty("datacenters")[0].GetProperty("state").GetString());
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.AddMultiDcClient();
        using var application = builder.Build();
        var data = application.Services.GetRequiredService<IMultiDcClient>();
        var read = await data.GetAsync("default", "greeting", TimeSpan.FromMinutes(2));
        Assert.Equal("again", Assert.IsType<ReadServed>(read).Entry?.ValueText());

        await playground.UntilAsync("another silo serves the console", async () =>
            (await playground.Http.GetAsync("api/me")).IsSuccessStatusCode);
    }

    private static async Task CheckRefusalsAsync(RunningPlayground playground)
    {
        (string, string)[] strangers = [("Origin", "http://other.example"), ("Host", "other.example"), ("Sec-Fetch-Site", "same-site")];
        foreach (var (header, value) in strangers)
        {
            // What a form of another page sends.
            using var request = new HttpRequestMessage(HttpMethod.Post, "api/playground/datacenters/dc2/kill");
            request.Headers.Add("Sec-Fetch-Mode", "navigate");
            request.Headers.Add(header, value);
            Assert.Equal(HttpStatusCode.Forbidden, (await playground.Http.SendAsync(request)).StatusCode);
        }

        Assert.Equal(HttpStatusCode.NotFound, (await playground.Http.PostAsync("api/playground/datacenters/dc4/kill", null)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await playground.Http.GetAsync("http://127.0.0.1:30007/api/playground")).StatusCode);

        var second = await HostProcess.RunAsync("playground");
        Assert.Equal(69, second.ExitCode);
        Assert.Matches("port 30000 .* is in use: .*'multidc playground --port 30100'", second.All);
    }

    // A paused silo does not notice that its input has ended.
    private static async Task KillAsync(RunningPlayground playground)
    {
        var children = playground.FindChildren();
        Assert.Equal(4, children.Length);
        var paused = (await playground.DescribeAsync()).GetProperty("datacenters")[1].GetProperty("processId").GetInt32();
        await TestProcess.SignalAsync(paused, "STOP");
        Assert.True(Directory.Exists(playground.Folder));

        await playground.EndAsync("KILL");

        await playground.UntilAsync("its children have ended", () => Task.FromResult(!children.Any(RunningPlayground.Runs)));
        Assert.False(Directory.Exists(playground.Folder));
    }
}

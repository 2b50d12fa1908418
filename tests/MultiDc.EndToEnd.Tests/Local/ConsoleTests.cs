using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>The console of a running system, whose datacenters are lost while somebody looks at it.</summary>
/// <remarks>MULTIDC_REWRITE=1 makes the picture in docs/monitoring.md again.</remarks>
[Collection(SmallSystemTests.Name)]
public sealed class ConsoleTests(SmallSystem system, ITestOutputHelper output)
{
    private static readonly bool IsForPage = Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1";

    // The picture shall show a minute of it.
    private static readonly int SecondsOfLoad = IsForPage ? 60 : 1;

    [Fact]
    public async Task The_verdict_changes_when_a_datacenter_is_lost_and_when_it_is_back()
    {
        var local = await system.UseAsync(output);
        using var http = new HttpClient { BaseAddress = system.Console };
        await using var verdicts = ReadAsync(http).GetAsyncEnumerator();
        await WaitAsync(verdicts, static one => one.Survives);
        Assert.Equal("ready\n", await http.GetStringAsync("health/ready"));

        await local.DoAsync("kill-dc", "dc3");
        var (_, reasons) = await WaitAsync(verdicts, static one => !one.Survives);
        Assert.StartsWith("datacenter dc3 does not answer", reasons[0], StringComparison.Ordinal);

        await local.DoAsync("start-dc", "dc3");
        await WaitAsync(verdicts, static one => one.Survives);
    }

    [BrowserFact]
    public async Task In_a_browser_it_is_accessible_and_connects_again_by_itself()
    {
        var local = await system.UseAsync(output);
        using var browser = Browser.Look(system.Console.ToString());
        var steps = new List<string>();
        while (await browser.StandardOutput.ReadLineAsync() is { } step)
        {
            output.WriteLine(step);
            steps.Add(step);
            string[]? part = step switch
            {
                "write something" =>
                    ["multidc", "dc1", "bench", "put", "--clients", "4", "--warm-up", "1", "--seconds", $"{SecondsOfLoad}"],
                "lose dc3" => ["kill-dc", "dc3"],
                "lose the silo that serves the page" => ["kill", "dc1-a"],
                "start the silo again" => ["start", "dc1-a"],
                _ => null,
            };
            if (part is not null)
            {
                await local.DoAsync(part);
                await browser.StandardInput.WriteLineAsync("done");
            }
        }

        Assert.Equal("done", steps.LastOrDefault() ?? await browser.StandardError.ReadToEndAsync());
        if (IsForPage)
        {
            File.Copy(Path.Combine(Browser.Folder, "light.png"), Path.Combine(Browser.Clone, "docs", "console.png"), overwrite: true);
        }
    }

    private static async IAsyncEnumerable<(bool Survives, string[] Reasons)> ReadAsync(HttpClient http)
    {
        using var reader = new StreamReader(await http.GetStreamAsync("events"));
        while (await reader.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                var overview = JsonSerializer.Deserialize<JsonElement>(line["data: ".Length..]);
                yield return (
                    overview.GetProperty("survives")
                        .GetBoolean(), [.. overview.GetProperty("reasons").EnumerateArray().Select(static one => one.GetString()!)]);
            }
        }
    }

    private async Task<(bool Survives, string[] Reasons)> WaitAsync(
        IAsyncEnumerator<(bool Survives, string[] Reasons)> verdicts, Func<(bool Survives, string[] Reasons), bool> isWanted)
    {
        var last = "nothing";
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (await verdicts.MoveNextAsync().AsTask().WaitAsync(patience.Token))
        {
            var now = $"{verdicts.Current.Survives}: {string.Join("; ", verdicts.Current.Reasons)}";
            if (now != last)
            {
                output.WriteLine($"{DateTimeOffset.Now:HH:mm:ss.fff} {now}");
                last = now;
            }

            if (isWanted(verdicts.Current))
            {
                return verdicts.Current;
            }
        }

        throw new InvalidOperationException($"the stream has ended after {last}");
    }
}

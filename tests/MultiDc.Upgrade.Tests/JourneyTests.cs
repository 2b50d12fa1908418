using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests;

/// <summary>A system grows from one silo to five datacenters, and shrinks again.</summary>
[Trait("Group", "compatibility")]
public sealed class JourneyTests(ITestOutputHelper output)
{
    [Fact]
    public async Task No_client_notices_that_silos_and_datacenters_come_and_go()
    {
        string[] journey = ["drill", "journey", "--seconds", "1", "--workers", "1", "--json"];
        var drill = await new TestProcess("dotnet", [Release.Today.Silo, .. journey]) { Limit = TimeSpan.FromMinutes(18) }.RunAsync();
        output.WriteLine(drill.EnsureSuccess().All);

        // It saw something, or it would have proved nothing.
        var report = JsonDocument.Parse(drill.Output.Split('\n').Single(static line => line.StartsWith('{'))).RootElement;
        Assert.Equal(4, report.GetProperty("stages").GetArrayLength());
        foreach (var (figure, least) in new[] { ("ok", 1_000), ("watchedChanges", 100), ("locksTaken", 10) })
        {
            Assert.True(report.GetProperty(figure).GetInt32() > least, $"{figure} is {report.GetProperty(figure)}");
        }
    }
}

using System.Net;
using System.Net.Http.Json;
using MultiDc.EndToEnd.Tests.Walk;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>Each sample starts by one command, and answers as its README says.</summary>
[Trait("Group", "integrations")]
public sealed class SampleTests(ITestOutputHelper output)
{
    [Fact]
    public async Task The_shop_needs_nothing_else()
    {
        await using var newcomer = new Newcomer(output);
        await newcomer.FollowAsync(SamplePage.StepsOf("MultiDc.Shop", "## Start"));
    }

    [Fact]
    public async Task The_fleet_needs_nothing_else_and_names_stay_text()
    {
        await using var newcomer = new Newcomer(output);
        await newcomer.FollowAsync(SamplePage.Command("export Fleet__SilenceSeconds=2 Fleet__SimulatedDevices=1"));
        await newcomer.FollowAsync(SamplePage.StepsOf("MultiDc.Fleet", "## Start"));

        using var http = new HttpClient { BaseAddress = new("http://localhost:5080") };
        Assert.Equal(HttpStatusCode.OK, await ReportAsync("<i>{Ω}</i> & \"co\"", 1));
        var page = await http.GetStringAsync("/");
        Assert.Contains("<b>&lt;i&gt;{Ω}&lt;/i&gt; &amp; &quot;co&quot;</b>", page, StringComparison.Ordinal);
        Assert.Contains("<b>kettle</b><small>silent, ", page, StringComparison.Ordinal);
        var alarms = await Poll.UntilAsync(
            "the kettle's alarm", () => http.GetStringAsync("/alarms"), static all => all.Contains("kettle", StringComparison.Ordinal),
            static all => all, TimeSpan.FromMinutes(3));
        Assert.Equal(1, alarms.AsSpan().Count("kettle"));

        foreach (var name in new[] { null, "", " ", "two\nlines", new('x', 101) })
        {
            Assert.Equal(HttpStatusCode.BadRequest, await ReportAsync(name, 1));
        }

        Assert.Equal(HttpStatusCode.BadRequest, await ReportAsync("kettle", 1e300));
        Assert.Equal(HttpStatusCode.BadRequest, (await http.GetAsync("/devices/%20")).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/devices/nobody")).StatusCode);

        async Task<HttpStatusCode> ReportAsync(string? device, double celsius) =>
            (await http.PostAsJsonAsync("/reports", new { device, celsius })).StatusCode;
    }
}

using System.Net;
using Microsoft.Extensions.Configuration;
using MultiDc.Client.Locks;

namespace MultiDc.AspNetCore.Tests;

/// <summary>Applications whose thread pool is starved.</summary>
public sealed partial class FarmTests
{
    [Fact]
    public Task Without_any_thread_of_the_pool_a_lock_stays_or_its_holder_is_told() => HoldAsync("capped");

    [Theory]
    [Trait("Tier", "long")]
    [InlineData("parallel")]
    [InlineData("sleeping")]
    [InlineData("waiting")]
    [InlineData("computing")]
    public Task Under_any_load_of_the_pool_a_lock_stays_or_its_holder_is_told(string load) => HoldAsync(load);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Hundreds_of_blocking_calls_at_once_are_all_served()
    {
        await using var process = await StartStarvedAsync("crowd");
        var url = await process.WaitForLineAsync("http://");
        using var browser = new HttpClient(new SocketsHttpHandler { CookieContainer = new CookieContainer(), UseProxy = false });
        await browser.GetStringAsync(new Uri($"{url}/cart?add=tea"));
        var minimum = await AskAsync(process, "minimum");

        var carts = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => browser.GetStringAsync(new Uri($"{url}/blocking"))));
        Assert.Equal(200, carts.Count(static cart => cart == "tea"));
        Assert.Equal("100 acquired", await AskAsync(process, "crowd"));
        Assert.Equal(minimum, await AskAsync(process, "minimum"));
    }

    private static Task<string?> AskAsync(RunningProcess process, string line)
    {
        process.WriteLine(line);
        return process.ReadLineAsync();
    }

    private async Task HoldAsync(string load)
    {
        await using var process = await StartStarvedAsync(load);
        await process.WaitForLineAsync("http://");
        var answer = await AskAsync(process, load);
        const string Right = "kept: True, deleted is lost: True, not told: 0, read: ";
        Assert.True(answer is Right + "blames the pool" or Right + "served", process.All);
        Assert.NotNull(await cluster.ClientIn("dc2").Keyspace("default").GetEntryAsync(MultiDcLocks.KeyOf($"{load}/lock/kept")));
    }

    private async Task<RunningProcess> StartStarvedAsync(string application)
    {
        var settings = cluster.SettingsFor("dc2", await cluster.AddUserAsync(application, "default", $"{application}/")).AsEnumerable()
            .Where(static one => one.Value is not null).Select(static one => $"{one.Key}={one.Value}");
        return new TestProcess(TestProcess.Dotnet, ["exec", typeof(FarmTests).Assembly.Location, application, .. settings])
        {
            Limit = 2 * Eventually.Patience,
        }.Start();
    }
}

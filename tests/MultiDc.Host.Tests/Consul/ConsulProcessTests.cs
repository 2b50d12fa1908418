using System.Net;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Consul;

/// <summary>What only a process of its own can show: its log, and how it ends on a signal.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed class ConsulProcessTests
{
    [Fact]
    public async Task No_token_gets_into_the_log_and_a_blocking_query_is_answered_when_the_silo_stops()
    {
        using var folder = new TemporaryFolder();
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(4));
        string[] arguments =
        [
            RealCommand.Assembly, "run", "--consul", "127.0.0.1:0", "--web", "127.0.0.1:0",
            .. RunningSilo.Settings(
                FreePorts.Find(), Path.Combine(folder.Path, "data"), "Logging:LogLevel:Default=Trace", "Logging:LogLevel:Orleans=Warning",
                "Logging:LogLevel:Microsoft.AspNetCore=Trace"),
        ];
        await using var process = new TestProcess("dotnet", arguments) { Folder = folder.Path }.Start();
        using var web = new HttpClient { BaseAddress = await AddressAsync("the console is at ") };
        using var api = new HttpClient { BaseAddress = await AddressAsync(ConsulFaceTests.Said), Timeout = Timeout.InfiniteTimeSpan };
        Assert.Equal("http", api.BaseAddress.Scheme);
        Assert.Equal(HttpStatusCode.OK, (await ConsulFaceTests.PutAsync(api, "v1/kv/a?token=secret-1", "1", patience.Token)).Status);
        using var unknown = await api.GetAsync("elsewhere?token=secret-2", patience.Token);
        using var read = await api.GetAsync("v1/kv/a", patience.Token);
        var index = read.Headers.GetValues("X-Consul-Index").Single();
        var blocking = api.GetAsync($"v1/kv/a?wait=10m&token=secret-3&index={index}", patience.Token);
        while (!(await web.GetStringAsync("metrics", patience.Token)).Split('\n').Contains("multidc_consul_blocking_queries 1"))
        {
            await Task.Delay(100, patience.Token);
        }

        await process.SignalAsync("TERM");

        // A query that had to be aborted would get no answer at all.
        using var answer = await blocking;
        Assert.Contains(answer.StatusCode, new[] { HttpStatusCode.OK, HttpStatusCode.InternalServerError });
        var ended = await process.WaitForExitAsync();
        Assert.Matches($"{ConsulFaceTests.Said}.*\nsilo dc1/silo-1 has stopped\n\\z", ended.Output);
        Assert.Equal(0, ended.ExitCode);

        // The web port shows that ASP.NET Core does log URLs at this level.
        Assert.Contains($"{web.BaseAddress}metrics", ended.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("secret-", ended.Error, StringComparison.Ordinal);

        async Task<Uri> AddressAsync(string said) => new((await process.WaitForLineAsync(said))[said.Length..]);
    }
}

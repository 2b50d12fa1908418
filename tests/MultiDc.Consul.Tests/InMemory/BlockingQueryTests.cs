using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace MultiDc.Consul.Tests.InMemory;

public sealed class BlockingQueryTests : MemoryTests
{
    [Fact, Trait("Tier", "cluster")]
    public async Task Ten_thousand_queries_cause_no_call_and_a_change_wakes_only_its_own()
    {
        // HTTP/2 needs 100 connections for them, which any limit of open files allows.
        await using var memory = await MemoryGateway.StartAsync(listen: static listen => listen.Protocols = HttpProtocols.Http2);
        using var http = Api.CreateHttp2Client();
        var api = memory.Api with { Http = http };
        for (var key = 0; key < 1000; key++)
        {
            await memory.Store.Client.PutAsync("consul", $"kv/k{key}", "old");
        }

        await memory.WaitForMirrorAsync(api);
        var queries = new List<Task<Answer>>();
        for (var key = 0; key < 1000; key++)
        {
            var target = $"/v1/kv/k{key}?raw&wait=10m&index={(await api.GetAsync($"/v1/kv/k{key}")).Index}";
            queries.AddRange(Enumerable.Range(0, 10).Select(_ => api.GetAsync(target)));
        }

        await Wait.UntilAsync("all wait", () => memory.Gateway.Waiting == 10_000);
        var calls = new ConcurrentQueue<string>();
        memory.Store.Faults.OnRead = (_, key) => Note<RejectionReason?>($"read {Encoding.UTF8.GetString(key.Span)}");
        memory.Store.Faults.OnWrite = (_, operation) => Note<WriteFault>($"write {operation}");
        for (var second = 0; second < 540; second++)
        {
            memory.Time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        // k1 begins the names of 110 other keys. The change comes from elsewhere, so the gateway sees it only by its watch.
        Assert.IsAssignableFrom<Applied>(await memory.Store.CreateClient().PutAsync("consul", "kv/k1", "new"));
        Assert.All(await Task.WhenAll(queries.GetRange(10, 10)).WaitAsync(Wait.Patience), static answer => answer.Is("200 new"));
        await Wait.UntilAsync("the others wait", () => memory.Gateway.Waiting == 9_990);
        Assert.Equal(10, queries.Count(static query => query.IsCompleted));
        Assert.Empty(calls);

        await memory.Gateway.DisposeAsync();
        var counts = (await Task.WhenAll(queries).WaitAsync(Wait.Patience)).CountBy(static answer => $"{answer}");
        string.Join(' ', counts.OrderBy(static count => count.Key)).Is("[200 new, 10] [200 old, 9990]");

        T? Note<T>(string call)
        {
            calls.Enqueue(call);
            return default;
        }
    }

    [Theory]
    [InlineData("/v1/kv/a?raw", "200 2")]
    [InlineData("/v1/kv/a?recurse", "200 *\"Mg==\"*")]
    public async Task A_change_that_the_store_has_forgotten_still_wakes(string route, string expected)
    {
        var other = Memory.Store.CreateClient();
        await Api.GivenAsync("/v1/kv/a", "1");
        var asked = $"{route}&index={(await Api.GetAsync(route)).Index}";
        var query = await Memory.Gateway.BlockAsync(asked);

        // The watch holds back at most one page while it is unavailable. So it cannot have seen the last of these changes.
        Memory.Store.Faults.IsUnavailable = true;
        for (var i = 0; i < 20; i++)
        {
            await other.PutAsync("consul", "kv/filler", new string('x', 400_000));
        }

        await other.PutAsync("consul", "kv/a", "2");
        Memory.Store.ForgetChanges();
        Memory.Store.Faults.IsUnavailable = false;
        await Memory.AdvanceUntilAsync("the query ends", TimeSpan.FromMilliseconds(100), () => Task.FromResult(query.IsCompleted), e => e);

        // The outage may have ended it with 500. Then its client asks again.
        var answer = await query is { Status: 500 } ? await Api.GetAsync(asked) : await query;
        answer.Is(expected);

        query = await Memory.Gateway.BlockAsync($"{route}&index={answer.Index}");
        await other.DeleteAsync("consul", "kv/a");
        (await query.WaitAsync(Wait.Patience)).Is("404");
    }

    [Fact]
    public async Task A_query_from_before_the_start_of_a_gateway_sees_a_deletion()
    {
        await Api.GivenAsync("/v1/kv/p/1");
        await Api.GivenAsync("/v1/kv/p/2");
        var index = (await Api.GetAsync("/v1/kv/p/?keys")).Index;
        await Api.DeleteAsync("/v1/kv/p/2");
        Memory.Store.ForgetChanges();
        await using var later = await Gateway.StartAsync(Memory.Store.CreateClient(), Memory.Time);
        (await later.Api.GetAsync($"/v1/kv/p/?keys&index={index}").WaitAsync(Wait.Patience)).Pick("*").Is("200 [p/1]");
    }

    [Theory]
    [InlineData("", 5)]
    [InlineData("&wait=1h", 10)]
    public async Task A_query_waits_five_minutes_by_default_and_ten_at_most(string wait, int minutes)
    {
        var query = await Memory.Gateway.BlockAsync($"/v1/kv/a?raw&index={(await Api.GivenAsync("/v1/kv/a", "1")).Index}{wait}");
        Memory.Time.Advance(TimeSpan.FromMinutes(minutes) - TimeSpan.FromSeconds(1));
        await Api.GetAsync("/v1/kv/a");
        Assert.False(query.IsCompleted);
        Memory.Time.Advance(TimeSpan.FromMinutes(minutes / 16.0) + TimeSpan.FromSeconds(1));
        (await query.WaitAsync(Wait.Patience)).Is("200 1");
    }

    [Fact]
    public async Task The_end_of_a_session_by_its_TTL_wakes_those_who_wait_for_its_lock()
    {
        var session = await Api.CreateSessionAsync("""{"TTL":"10s"}""");
        var index = (await Api.GivenAsync($"/v1/kv/leader?acquire={session}")).Index;
        var query = await Memory.Gateway.BlockAsync($"/v1/kv/leader?index={index}");
        Memory.Time.Advance(TimeSpan.FromSeconds(19));
        await Api.GivenAsync($"/v1/session/renew/{session}");
        Memory.Time.Advance(TimeSpan.FromSeconds(19));
        (await Api.GetAsync("/v1/kv/leader")).Pick("0.Session").Is($"200 {session}");
        Memory.Time.Advance(TimeSpan.FromSeconds(2));
        (await query.WaitAsync(Wait.Patience)).Pick("0.Session 0.LockIndex").Is("200 - 1");
    }

    [Fact]
    public async Task A_caller_who_hangs_up_waits_no_more()
    {
        using var http = new HttpClient();
        var query = await Memory.Gateway.BlockAsync($"/v1/kv/a?index={(await Api.GivenAsync("/v1/kv/a")).Index}", Api with { Http = http });
        http.CancelPendingRequests();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => query);
        await Wait.UntilAsync("no query waits", () => Memory.Gateway.Waiting == 0);
    }

    [Fact]
    public async Task A_gateway_that_stops_answers_its_queries()
    {
        var query = await Memory.Gateway.BlockAsync($"/v1/kv/a?raw&index={(await Api.GivenAsync("/v1/kv/a", "1")).Index}");
        await Memory.Gateway.DisposeAsync();
        (await query).Is("200 1");
    }
}

using Microsoft.Extensions.Options;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Trouble of the store is always 500: one 503 or 429 makes Patroni demote a healthy primary.</summary>
public sealed class StoreTroubleTests : MemoryTests
{
    [Fact]
    public async Task Without_the_store_every_route_answers_500()
    {
        var session = await Api.CreateSessionAsync("""{"TTL":"1h"}""");
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"1h"}}""");
        Memory.Store.Faults.IsUnavailable = true;
        string[] reads =
        [
            "kv/a", "kv/a?recurse", "kv/a?index=1", "session/list", $"session/info/{session}", "health/service/w", "health/state/any",
            "catalog/services", "catalog/service/w", "agent/services", "agent/checks", "prometheus/targets",
        ];
        foreach (var (method, route, body) in reads.Select(static route => ("GET", route, (string?)null)).Concat(Writes(session)))
        {
            var answer = await Api.SendAsync(method, $"/v1/{route}", body);
            $"{route}: {answer.MediaType} {answer}".Is($"{route}: text/plain 500 No cluster leader*");
        }

        Memory.Store.Faults.IsUnavailable = false;
        (await Api.PutAsync($"/v1/kv/a?acquire={session}")).Is("200 true");
    }

    [Theory]
    [InlineData("request lost")]
    [InlineData("answer lost")]
    [InlineData("overloaded")]
    public async Task A_write_that_is_not_confirmed_is_500(string trouble)
    {
        var session = await Api.CreateSessionAsync("""{"TTL":"1h"}""");
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"1h"}}""");
        await Api.GivenAsync("/v1/kv/d");
        Memory.Store.Faults.OnWrite = (_, _) => trouble switch
        {
            "request lost" => WriteFault.RequestLost,
            "answer lost" => WriteFault.AnswerLost,
            _ => WriteFault.Reject(RejectionReason.Overloaded),
        };
        foreach (var (method, route, body) in Writes(session))
        {
            $"{route}: {await Api.SendAsync(method, $"/v1/{route}", body)}".Is($"{route}: 500 *");
        }
    }

    [Fact]
    public async Task A_dropped_keyspace_is_500_and_is_not_created_again()
    {
        await Api.GivenAsync("/v1/kv/a");
        Assert.IsAssignableFrom<Applied>(await Memory.Store.Client.DropKeyspaceAsync("consul"));
        (await Api.PutAsync("/v1/kv/a")).Is("500 *consul*");
        await Api.UntilAsync("/v1/kv/a", "", "500 keyspace 'consul' was dropped*");
        Assert.DoesNotContain((await Memory.Store.Client.ListKeyspacesAsync())!, static keyspace => keyspace.Name == "consul");

        // An operator can bring it back.
        await Memory.Store.Client.CreateKeyspaceAsync("consul", 1);
        await Memory.AdvanceUntilAsync("it serves", TimeSpan.FromSeconds(1), () => Api.PutAsync("/v1/kv/b"), static a => a.Status == 200);
    }

    [Fact]
    public async Task A_keyspace_with_several_shards_is_refused()
    {
        await Memory.Store.Client.CreateKeyspaceAsync("wide", 4);
        await using var gateway = await Gateway.StartAsync(Memory.Store.Client, Memory.Time, static options => options.Keyspace = "wide");
        (await gateway.Api.PutAsync("/v1/kv/a")).Is("500 *wide*shard*");
        Assert.Empty(await Memory.Store.Client.ScanAsync("wide", ReadOnlyMemory<byte>.Empty).ToArrayAsync());
    }

    [Fact]
    public async Task A_gateway_that_starts_before_the_store_serves_when_it_comes()
    {
        var faults = new ClientFaults { IsUnavailable = true };
        await using var early = await Gateway.StartAsync(
            Memory.Store.CreateClient(faults), Memory.Time, static o => (o.Keyspace, o.RequestTimeout) = ("late", TimeSpan.FromSeconds(1)));
        (await early.Api.PutAsync("/v1/kv/a")).Is("500 *");
        faults.IsUnavailable = false;
        await Memory.AdvanceUntilAsync("it serves", TimeSpan.FromSeconds(1), () => early.Api.PutAsync("/v1/kv/a"), a => a.Status == 200);
    }

    [Fact]
    public async Task A_lock_whose_session_ended_while_no_gateway_ran_is_released_by_the_next()
    {
        await Api.GivenAsync($"/v1/kv/l?acquire={await Api.CreateSessionAsync("""{"TTL":"10s"}""")}");
        await Memory.Gateway.DisposeAsync();
        Memory.Time.Advance(TimeSpan.FromMinutes(1));
        await using var next = await Gateway.StartAsync(Memory.Store.Client, Memory.Time);
        await next.Api.UntilAsync("/v1/kv/l", "0.Session 0.LockIndex", "200 - 1");
    }

    [Fact]
    public async Task Wrong_options_stop_the_start()
    {
        (await FailAsync(static options => options.CheckNetworks.Add("everywhere"))).Is("*everywhere*");
        (await FailAsync(static options => options.Keyspace = "")).Is("*eyspace*");
        (await FailAsync(static options => options.RequestTimeout = TimeSpan.Zero)).Is("*equestTimeout*");

        async Task<string> FailAsync(Action<MultiDcConsulOptions> configure) =>
            (await Assert.ThrowsAsync<OptionsValidationException>(() => Gateway.StartAsync(Memory.Store.Client, null, configure))).Message;
    }

    private static (string Method, string Route, string? Body)[] Writes(string session) =>
    [
        ("PUT", "kv/a", "1"), ("PUT", "kv/b?cas=0", "1"), ("PUT", $"kv/c?acquire={session}", "1"), ("DELETE", "kv/d", null),
        ("PUT", "txn", """[{"KV":{"Verb":"set","Key":"e"}}]"""), ("PUT", "session/create", null), ("PUT", $"session/renew/{session}", null),
        ("PUT", $"session/destroy/{session}", null), ("PUT", "agent/service/register", """{"Name":"v"}"""),
        ("PUT", "agent/check/pass/service:w", null), ("PUT", "agent/service/deregister/w", null),
        ("PUT", "catalog/register", """{"Node":"n","Address":"127.0.0.1"}"""),
    ];
}

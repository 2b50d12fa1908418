using System.Text.Json.Nodes;

namespace MultiDc.Upgrade.Tests;

/// <summary>A key, a session, a lock and a service with a check, through Consul's API of the release that runs in dc3.</summary>
internal static class ConsulSteps
{
    /// <summary>Requires what the round before has written, and writes that of this round.</summary>
    public static async Task AdvanceAsync(ThreeDatacenters system, int round)
    {
        using var api = await OpenAsync(system);
        var session = JsonNode.Parse(await AskAsync(api, "session/create", $$"""{"Name": "round-{{round}}", "TTL": "1h"}"""))!["ID"];
        if (round - 1 is > 0 and var last)
        {
            var key = await OnlyAsync(api, "kv/round");
            Assert.Equal(($"{last}", $"round-{last}"), ($"{key["Flags"]}", await AskAsync(api, "kv/round?raw")));

            var holder = (await OnlyAsync(api, $"kv/locks/{last}"))["Session"];
            Assert.Equal($"round-{last}", $"{(await OnlyAsync(api, $"session/renew/{holder}", ""))["Name"]}");
            Assert.Equal("false", await AskAsync(api, $"kv/locks/{last}?acquire={session}", ""));

            Assert.Equal($"{5000 + last}", $"{(await OnlyAsync(api, "health/service/orders?passing"))["Service"]!["Port"]}");
        }

        Assert.Equal("true", await AskAsync(api, $"kv/round?flags={round}", $"round-{round}"));
        Assert.Equal("true", await AskAsync(api, $"kv/locks/{round}?acquire={session}", ""));
        await AskAsync(api, "agent/service/register", $$"""{"Name": "orders", "Check": {"TTL": "1h"}, "Port": {{5000 + round}} }""");
        await AskAsync(api, "agent/check/pass/service:orders", "");
    }

    private static async Task<HttpClient> OpenAsync(ThreeDatacenters system) =>
        new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(await system.HearAsync("dc3", "Consul's API is at ")) };

    private static async Task<JsonNode> OnlyAsync(HttpClient api, string route, string? put = null) =>
        Assert.Single(JsonNode.Parse(await AskAsync(api, route, put))!.AsArray())!;

    // The API waits only 3 s for a leader, and then answers 500.
    private static async Task<string> AskAsync(HttpClient api, string route, string? put = null)
    {
        var (status, body) = await Until.SeenAsync(SendAsync, static answer => answer.Status < 500, route);
        Assert.True(status == 200, $"{route} answers {status}: {body}");
        return body.Trim();

        async Task<(int Status, string Body)> SendAsync()
        {
            using var answer = await (put is null ? api.GetAsync($"v1/{route}") : api.PutAsync($"v1/{route}", new StringContent(put)));
            return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }
    }
}

using System.Text.Json.Nodes;

namespace MultiDc.Upgrade.Frozen;

/// <summary>What a program stores through the Consul API at CONSUL_HTTP_ADDR, with CONSUL_HTTP_TOKEN.</summary>
internal static class ConsulData
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public static DataKind[] Kinds =>
    [
        new("consul-key", StoreKeyAsync, ReadKeyAsync),
        new("consul-lock", StoreLockAsync, ReadLockAsync),
        new("consul-service", StoreServiceAsync, ReadServiceAsync),
    ];

    private static async Task<string> StoreKeyAsync(string name)
    {
        await AskAsync($"kv/{name}?flags=42", name);
        return $"{name} with flags 42";
    }

    private static async Task<string> ReadKeyAsync(string name) =>
        $"{await AskAsync($"kv/{name}?raw")} with flags {(await SingleAsync($"kv/{name}"))["Flags"]}";

    private static async Task<string> StoreLockAsync(string name)
    {
        var session = JsonNode.Parse(await AskAsync("session/create", $$"""{"Name": "{{name}}", "TTL": "24h"}"""))!["ID"];
        await AskAsync($"kv/locks/{name}?acquire={session}", "");
        return $"session {session} of {name}";
    }

    private static async Task<string> ReadLockAsync(string name)
    {
        var session = (await SingleAsync($"kv/locks/{name}"))["Session"];
        return $"session {session} of {(await SingleAsync($"session/renew/{session}", ""))["Name"]}";
    }

    private static async Task<string> StoreServiceAsync(string name)
    {
        await AskAsync("agent/service/register", $$"""{"Name": "{{name}}", "Check": {"TTL": "24h"}, "Port": 5000}""");
        await AskAsync($"agent/check/pass/service:{name}", "");
        return "passing on port 5000";
    }

    private static async Task<string> ReadServiceAsync(string name) =>
        $"passing on port {(await SingleAsync($"health/service/{name}?passing"))["Service"]!["Port"]}";

    private static async Task<JsonNode> SingleAsync(string route, string? put = null) =>
        JsonNode.Parse(await AskAsync(route, put))!.AsArray().Single()!;

    // The API waits only 3 s for a leader, and then answers 500. A new token takes some seconds to reach it.
    private static async Task<string> AskAsync(string route, string? put = null)
    {
        var (status, body) = await Expect.EventuallyAsync(route, SendAsync, static answer => answer.Status is < 500 and not 403);
        return status == 200 ? body.Trim() : throw new InvalidOperationException($"{route} answers {status}: {body}");

        async Task<(int Status, string Body)> SendAsync()
        {
            var address = new Uri(new Uri(Environment.GetEnvironmentVariable("CONSUL_HTTP_ADDR")!), $"v1/{route}");
            using var request = new HttpRequestMessage(put is null ? HttpMethod.Get : HttpMethod.Put, address);
            request.Content = put is null ? null : new StringContent(put);
            request.Headers.Add("X-Consul-Token", Environment.GetEnvironmentVariable("CONSUL_HTTP_TOKEN"));
            using var answer = await Http.SendAsync(request);
            return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }
    }
}

using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Consul.Tests.Conformance;

/// <summary>The names and JSON types of the members in the answers of each read route.</summary>
internal static class Shapes
{
    /// <summary>Gives a server some of everything, and describes its answers: from "route member" to the member's type.</summary>
    public static async Task<Dictionary<string, string>> ReadAsync(Api api)
    {
        var session = await api.CreateSessionAsync("""{"Name":"shape","TTL":"1h"}""");
        await api.GivenAsync($"/v1/kv/shape?flags=1&acquire={session}", "x");
        await api.RegisterAsync(
            """{"Name":"shape","Tags":["a"],"Meta":{"m":"1"},"Address":"127.0.0.1","Port":80,"Check":{"TTL":"1h","Status":"warning"}}""");
        await api.UntilAsync("/v1/health/checks/shape", "*.Status", "200 [warning]");

        // A list is described by the item that has the word.
        (string Route, string? Word)[] routes =
        [
            ("kv/shape", null), ("kv/shape?keys", null), ("kv/shape?recurse", null), ($"session/info/{session}", null),
            ("session/list", session), ("session/node/dc1", session), ("health/service/shape", null), ("health/checks/shape", null),
            ("health/state/warning", "shape"), ("health/node/dc1", "shape"), ("catalog/services", "shape"), ("catalog/service/shape", null),
            ("catalog/nodes", null), ("catalog/node/dc1", "shape"), ("catalog/datacenters", null), ("agent/services", "shape"),
            ("agent/service/shape", null), ("agent/checks", "shape"), ("agent/members", null), ("agent/self", null),
            ("status/leader", null), ("status/peers", null),
        ];
        var shapes = new Dictionary<string, string>();
        foreach (var (route, word) in routes)
        {
            Add(route.Replace($"/{session}", ""), await api.GetAsync($"/v1/{route}"), word);
        }

        Add("session/renew", await api.PutAsync($"/v1/session/renew/{session}"), null);
        Add("txn", await api.PutAsync("/v1/txn", """[{"KV":{"Verb":"get","Key":"shape"}}]"""), null);
        Add("txn(409)", await api.PutAsync("/v1/txn", """[{"KV":{"Verb":"get","Key":"shapeless"}}]"""), null);
        await api.GivenAsync("/v1/agent/service/deregister/shape");
        return shapes;

        void Add(string route, Answer answer, string? word)
        {
            Assert.True(answer.MediaType == "application/json", $"{route}: {answer}");
            Describe($"{route} ", answer.Json, word);
        }

        void Describe(string path, JsonNode? node, string? word)
        {
            shapes[path] = node?.GetValueKind() switch
            {
                null => "Null",
                JsonValueKind.True or JsonValueKind.False => "Boolean",
                var kind => $"{kind}",
            };
            var children = node switch
            {
                JsonArray items => items.Select(static item => KeyValuePair.Create("[]", item)),
                JsonObject members => members.Select(static member => KeyValuePair.Create($".{member.Key}", member.Value)),
                _ => [],
            };
            var isList = word is not null && path != "catalog/node/dc1 ";
            foreach (var (name, child) in children.Where(child => !isList || $"{child.Key}{child.Value?.ToJsonString()}".Contains(word!)))
            {
                Describe(path + name, child, path == "catalog/node/dc1 " && name == ".Services" ? word : null);
            }
        }
    }

    /// <summary>One line for each member that differs. What is inside such a member is left out.</summary>
    public static IEnumerable<string> Compare(Dictionary<string, string> multiDc, Dictionary<string, string> consul)
    {
        string[] different = [.. multiDc.Keys.Union(consul.Keys).Where(path => Of(multiDc, path) != Of(consul, path))];
        return different.Where(path => !different.Any(outer => path.StartsWith($"{outer}.") || path.StartsWith($"{outer}[")))
            .Order().Select(path => $"{path}: {Of(multiDc, path)} here, {Of(consul, path)} in Consul");

        static string Of(Dictionary<string, string> shapes, string path) => shapes.GetValueOrDefault(path, "absent");
    }
}

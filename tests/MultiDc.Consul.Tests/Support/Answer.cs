using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Consul.Tests.Support;

/// <summary>An HTTP response. Its short forms, such as <c>200 true</c>, are what tests compare.</summary>
internal sealed record Answer(int Status, IReadOnlyDictionary<string, string> Headers, byte[] Body)
{
    public string Text => Encoding.UTF8.GetString(Body).TrimEnd('\n');

    public JsonNode? Json => JsonNode.Parse(Body);

    /// <summary>X-Consul-Index, or 0 if it is missing.</summary>
    public ulong Index => ulong.Parse(Headers.GetValueOrDefault("X-Consul-Index", "0"));

    public string MediaType => Headers.GetValueOrDefault("Content-Type", "-").Split(';')[0];

    /// <summary>The member at a path such as <c>0.Key</c>. <c>*</c> takes all items, <c>#</c> counts them. Absent: <c>-</c>.</summary>
    public string this[string path] => MediaType == "application/json" && Body.Length > 0 ? Walk(Json, path.Split('.')) : "-";

    public ulong Number(string path) => ulong.TryParse(this[path], out var number) ? number : throw new FormatException($"{path}: {this}");

    /// <summary>The status, and the members at paths that spaces separate. For an answer without JSON: its text.</summary>
    public string Pick(string paths) => MediaType == "application/json" && Body.Length > 0
        ? string.Join(' ', paths.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(path => this[path]).Prepend($"{Status}"))
        : ToString();

    public override string ToString() => $"{Status} {Text}".TrimEnd();

    private static string Walk(JsonNode? node, string[] path) => (node, path) switch
    {
        (null, []) => "null",
        (JsonArray items, []) => $"[{string.Join(',', items.Select(static item => Walk(item, [])))}]",
        (_, []) => node.GetValueKind() == JsonValueKind.String ? node.GetValue<string>() : node.ToJsonString(),
        (JsonArray items, ["#"]) => $"{items.Count}",
        (JsonObject members, ["#"]) => $"{members.Count}",
        (JsonArray items, ["*", .. var rest]) => $"[{string.Join(',', items.Select(item => Walk(item, rest)))}]",
        (JsonArray items, [var at, .. var rest]) when int.TryParse(at, out var i) && i < items.Count => Walk(items[i], rest),
        (JsonObject members, [var name, .. var rest]) when members.ContainsKey(name) => Walk(members[name], rest),
        _ => "-",
    };
}

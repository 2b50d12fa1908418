using System.Dynamic;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using Newtonsoft.Json.Linq;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Parsed JSON and XML documents inside a state.</summary>
internal static class JsonCases
{
    private const string Document = """{"color":"red","sizes":[1,2.5,null],"inner":{"on":false}}""";
    private const string Awkward = """{"$type":"a","$ref":"#/b","at":"2027-01-02T09:00:00.000+05:30","n":0.12345678901234567890123}""";

    public static void AddTo(Corpus corpus)
    {
        corpus.Everywhere("json/JsonElement", () => Parse<JsonElement>(Document), v => AsJson(v));
        corpus.Member("json/JsonElement-awkward", () => Parse<JsonElement>(Awkward), v => AsJson(v));
        corpus.Member("json/JsonElement-null", () => Parse<JsonElement>("null"), v => Print(v.ValueKind));
        corpus.Member("json/JsonElement-default", () => default(JsonElement), v => Print(v.ValueKind));
        corpus.Member("json/parsed-dictionary", () => Parse<Dictionary<string, object>>("""{"color":"red"}"""), AsJson);
        corpus.Member("json/parsed-dictionary-nested", () => Parse<Dictionary<string, object>>(Document), AsJson);
        corpus.Member("json/dictionary-of-elements", () => Parse<Dictionary<string, JsonElement>>(Awkward), AsJson);
        corpus.Member("json/JsonDocument", () => JsonDocument.Parse(Document), AsJson, refusable: true);
        corpus.Everywhere("json/JsonNode", () => JsonNode.Parse(Document)!, AsJson, refusable: true);
        corpus.Member("json/JsonArray", () => new JsonArray(1, "a"), AsJson, refusable: true);
        corpus.Member("json/JsonValue", () => JsonValue.Create(5), AsJson, refusable: true);
        corpus.Everywhere("json/JObject", () => JObject.Parse(Document), v => v.ToString(Newtonsoft.Json.Formatting.None));
        corpus.Member("json/JToken", () => JToken.Parse("[1,{}]"), v => v.ToString(Newtonsoft.Json.Formatting.None));
        corpus.Member("json/JValue", () => new JValue("a"), v => v.ToString(Newtonsoft.Json.Formatting.None));
        corpus.Member(
            "json/JObject-date-text",
            () => new JObject { ["at"] = "2027-01-02T09:00:00.000+05:30" },
            v => v.ToString(Newtonsoft.Json.Formatting.None));
        corpus.Member("json/JObject-date", () => new JObject { ["at"] = DateTime.UnixEpoch }, v => Print(v["at"]!.Type));
        corpus.Member(
            "json/JObject-reserved-keys",
            () => new JObject { ["$ref"] = "#/b", ["$type"] = "a" },
            v => v.ToString(Newtonsoft.Json.Formatting.None));
        corpus.Member(
            "json/ExpandoObject",
            () => new ExpandoObject().After(v => v.TryAdd("color", "red")),
            v => Print(v.Single(entry => entry.Key == "color")),
            refusable: true);
        corpus.Member("json/anonymous", () => (object)new { color = "red" }, AsJson, refusable: true);
        corpus.Member("json/XElement", () => XElement.Parse("<a b='1'><c>text</c></a>"), Print, refusable: true);
        corpus.Member("json/XElement-interleaved", () => XElement.Parse("<a><b/>x<c/><b/></a>"), Print, refusable: true);
    }

    private static T Parse<T>(string json) => JsonSerializer.Deserialize<T>(json)!;
}

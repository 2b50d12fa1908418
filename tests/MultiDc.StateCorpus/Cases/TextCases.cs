using System.Collections.Immutable;
using System.Text.Json;
using MultiDc.StateCorpus.States.Generated;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Text that an end user can type. It must never make a write fail.</summary>
internal static class TextCases
{
    private static readonly Dictionary<string, string> Texts = new()
    {
        ["empty"] = "",
        ["spaces"] = " a\t\r\n",
        ["date"] = "2027-01-02T09:00:00Z",
        ["date-offset"] = "2027-01-02T09:00:00.500+05:30",
        ["date-microsoft"] = "/Date(1)/",
        ["type"] = "$type",
        ["ref"] = "$ref",
        ["id"] = "$id",
        ["values"] = "$values",
        ["value"] = "$value",
        ["dollars"] = "$$type",
        ["json"] = """{"$ref":"1"} /* \u0041 */ \""",
        ["null"] = "null",
        ["number"] = "007",
        ["nul"] = "a\0b",
        ["unicode"] = "\ufeff😀e\u0301\u2028\uffff",
        ["high-surrogate"] = "Thanks 😀"[..8],
        ["low-surrogate"] = "😀 thanks"[1..],
    };

    public static void AddTo(Corpus corpus)
    {
        foreach (var (name, text) in Texts)
        {
            AddText(corpus, $"text/{name}", text);
        }

        corpus.Member("text/date-as-json", () => new Dictionary<string, object> { ["note"] = Texts["date"] }, AsJson);
        corpus.Member("text/all-in-objects", () => Texts.Values.ToList<object>(), v => Displayed(InOrder(v)));
        corpus.Member("text/all-in-pairs", () => Texts.ToList(), v => Displayed(InOrder(v)));
        corpus.Member("text/all-in-tuples", () => Texts.Values.Select(Tuple.Create<string>).ToArray(), v => Displayed(InOrder(v)));
        corpus.Member("text/all-in-memory", () => Texts.Values.ToArray().AsMemory(), v => Displayed(InOrder(v.ToArray())));
        corpus.Member("text/all-immutable-keys", () => Texts.Values.ToImmutableDictionary(text => text), v => Displayed(AnyOrder(v)));
        corpus.Member("text/date-beside-date", () => new object[] { Texts["date"], DateTime.UnixEpoch }, v => $"{v[0]} | {AsJson(v[1])}");
        corpus.Member("text/surrogate-in-json", () => JsonElement.Parse(@"""\ud83d"""), v => Print(v.ValueKind));
        corpus.Member("text/surrogate-char", () => "😀"[0], v => Displayed(v));
        corpus.Member("text/keys-differ-in-case", () => new Dictionary<string, int> { ["a"] = 1, ["A"] = 2 }, InOrder);
        corpus.Member("text/all-keys", () => Texts.Values.Order().ToDictionary(text => text), v => Displayed(AnyOrder(v)));
        corpus.Member("text/surrogate-keys", () => new Dictionary<string, int> { ["\ud83d"] = 1, ["\ud83e"] = 2 }, v => InOrder(v.Values));
    }

    private static void AddText(Corpus corpus, string name, string text)
    {
        Case[] cases =
        [
            corpus.Member(name, () => text, Displayed),
            corpus.Root(name, () => text, Displayed),
            corpus.Add($"{name}/constructor", () => new Person(text, 1), v => Displayed(v.Name)),
            corpus.Add($"{name}/set", () => Box.Of(new HashSet<string> { text }), v => Displayed(v.Payload.Single())),
            corpus.Add($"{name}/object", () => Box.Of<object>(text), v => Displayed(v.Payload)),
            corpus.Member($"{name}/key", () => new Dictionary<string, string> { [text] = "1", ["z"] = text }, v => Displayed(InOrder(v))),
            corpus.Root($"{name}/key", () => new Dictionary<string, object> { [text] = text }, v => Displayed(InOrder(v))),
        ];
        foreach (var one in cases)
        {
            one.IsRequiredInBinary = true;
        }
    }
}

using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MultiDc.Consul.Http;

/// <summary>
/// The language of <c>?filter</c>, over the JSON of an answer's items. What it cannot read is refused, never ignored.
/// <code>
/// A.B == "x"   A["b"] != x   "x" [not] in A   A [not] contains x   A [not] matches "x.*"   A is [not] empty   not, and, or, ( )
/// </code>
/// </summary>
internal sealed partial class Filter
{
    private const int MaxLength = 4096;
    private const int MaxDepth = 32;
    private const int MaxPatterns = 8;

    private readonly Queue<string> tokens;
    private readonly JsonObject sample;
    private int patterns;

    private Filter(Queue<string> tokens, JsonObject sample) => (this.tokens, this.sample) = (tokens, sample);

    /// <summary>Reads a filter. An empty one lets everything through.</summary>
    /// <param name="text">The filter.</param>
    /// <param name="sample">An item that has all members that the filter may name.</param>
    public static Func<JsonObject, bool> Parse(string text, Func<JsonObject> sample)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return static _ => true;
        }

        var filter = text.Length <= MaxLength ? new Filter(new(Token().Matches(text).Select(static token => token.Value)), sample())
            : throw Wrong($"it has more than {MaxLength} characters");
        var test = filter.ReadOr(0);
        return filter.tokens.TryPeek(out var rest) ? throw Wrong($"{rest} is not expected there") : test;
    }

    private Func<JsonObject, bool> ReadOr(int depth)
    {
        var parts = ReadSeveral("or", () =>
        {
            var all = ReadSeveral("and", () => ReadTerm(depth));
            return item => all.TrueForAll(part => part(item));
        });
        return item => parts.Exists(part => part(item));
    }

    private List<Func<JsonObject, bool>> ReadSeveral(string word, Func<Func<JsonObject, bool>> read)
    {
        List<Func<JsonObject, bool>> parts = [read()];
        while (Take(word))
        {
            parts.Add(read());
        }

        return parts;
    }

    private Func<JsonObject, bool> ReadTerm(int depth)
    {
        if (depth > MaxDepth)
        {
            throw Wrong($"it is nested more than {MaxDepth} times");
        }

        if (Take("not"))
        {
            var negated = ReadTerm(depth + 1);
            return item => !negated(item);
        }

        if (!Take("("))
        {
            return ReadMatch();
        }

        var inner = ReadOr(depth + 1);
        return Take(")") ? inner : throw Wrong("a ) is missing");
    }

    private Func<JsonObject, bool> ReadMatch()
    {
        var (left, isNegated, operation) = (Next(), Take("not"), Next());
        if (operation == "is" && !isNegated)
        {
            isNegated = Take("not");
            return Take("empty") ? Match(left, isNegated, IsEmpty) : throw Wrong("'is' needs 'empty' or 'not empty'");
        }

        var right = Next();
        var value = ValueOf(operation == "in" ? left : right);
        return operation switch
        {
            "==" or "!=" when !isNegated => Match(left, operation == "!=", node => IsEqual(node, value)),
            "in" or "contains" => Match(operation == "in" ? right : left, isNegated, node => Contains(node, value)),
            "matches" when PatternOf(value) is var pattern => Match(left, isNegated, node => pattern.IsMatch(TextOf(node))),
            _ => throw Wrong($"{operation} is not an operator here. There are ==, !=, in, contains, matches and is empty"),
        };
    }

    // Through a list of objects, such as Checks, it is enough that one of them matches.
    private Func<JsonObject, bool> Match(string selector, bool isNegated, Func<JsonNode?, bool> test)
    {
        string[] path = Selector().Match(selector) is { Success: true } parts
            ? [.. parts.Groups["part"].Captures.Select(static part => ValueOf(part.Value))]
            : throw Wrong($"{selector} is not a selector");
        var toMap = Array.FindIndex(path, IsMap);
        return Select(sample, toMap < 0 ? path : path[..(toMap + 1)]).Any(static node => node is not null)
            ? item => Select(item, path).Any(node => test(node) != isNegated)
            : throw Wrong($"there is no selector {selector}");
    }

    private static bool IsMap(string name) =>
        name.EndsWith("Meta", StringComparison.Ordinal) || name.EndsWith("TaggedAddresses", StringComparison.Ordinal);

    private static IEnumerable<JsonNode?> Select(JsonNode? node, string[] path) => path.Length == 0 ? [node]
        : node is JsonArray items ? items.SelectMany(item => Select(item, path))
        : Select((node as JsonObject)?[path[0]], path[1..]);

    private static string TextOf(JsonNode? node) =>
        node?.GetValueKind() == JsonValueKind.String ? node.GetValue<string>() : node?.ToJsonString() ?? "";

    private static bool IsEqual(JsonNode? node, string value) => node?.GetValueKind() switch
    {
        JsonValueKind.True => value is "1" or "t" or "T" or "true" or "True" or "TRUE",
        JsonValueKind.False => value is "0" or "f" or "F" or "false" or "False" or "FALSE",
        _ => TextOf(node) == value,
    };

    private static bool IsEmpty(JsonNode? node) => node is JsonArray { Count: 0 } or JsonObject { Count: 0 } || TextOf(node).Length == 0;

    private static bool Contains(JsonNode? node, string value) => node switch
    {
        JsonArray items => items.Any(item => TextOf(item) == value),
        JsonObject members => members.ContainsKey(value),
        _ => TextOf(node).Contains(value, StringComparison.Ordinal),
    };

    private Regex PatternOf(string pattern)
    {
        try
        {
            var plain = PosixClass().Replace(pattern, static found => RangesOf(found.Value[2..^2]));
            return ++patterns <= MaxPatterns ? new(plain, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant)
                : throw Wrong($"it has more than {MaxPatterns} regular expressions");
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            throw Wrong($"the regular expression cannot be used: {exception.Message}");
        }
    }

    // Go knows classes such as [:digit:]. .NET would take their letters.
    private static string RangesOf(string name) => name switch
    {
        "alnum" => "0-9A-Za-z",
        "alpha" => "A-Za-z",
        "digit" => "0-9",
        "lower" => "a-z",
        "upper" => "A-Z",
        "space" => @" \t-\r",
        "punct" => @"!-/:-@\[-`{-~",
        "word" => "_0-9A-Za-z",
        "xdigit" => "0-9A-Fa-f",
        _ => throw Wrong($"the class [:{name}:] is not served"),
    };

    private static string ValueOf(string token)
    {
        try
        {
            return token switch
            {
                ['`', .. var raw, '`'] => raw,
                ['"', .., '"'] => JsonElement.Parse(token).GetString()!,
                [var first, ..] when char.IsAsciiLetterOrDigit(first) || first is '-' or '_' => token,
                _ => throw Wrong($"{token} is not a value"),
            };
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or ArgumentException)
        {
            throw Wrong($"{token} has a wrong escape");
        }
    }

    private string Next() => tokens.TryDequeue(out var token) ? token : throw Wrong("it ends too early");

    private bool Take(string word) => tokens.TryPeek(out var token) && token == word && tokens.TryDequeue(out _);

    private static RefusedException Wrong(string problem) =>
        RefusedException.BadRequest($"Failed to create boolean expression evaluator: {problem}");

    [GeneratedRegex("""[\w-]+(\.[\w-]+|\[("([^"\\]|\\.)*"|`[^`]*`)\])*|"([^"\\]|\\.)*"|`[^`]*`|[=!]=|\S""", RegexOptions.ExplicitCapture)]
    private static partial Regex Token();

    [GeneratedRegex(@"(?<!\\)\[:\^?[a-z]+:\]")]
    private static partial Regex PosixClass();

    [GeneratedRegex("""^(?<part>[\w-]+)(\.(?<part>[\w-]+)|\[(?<part>"([^"\\]|\\.)*"|`[^`]*`)\])*\z""", RegexOptions.ExplicitCapture)]
    private static partial Regex Selector();
}

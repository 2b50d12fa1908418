using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.StateCorpus.States.Generated;
using MultiDc.StateCorpus.States.Messages;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Classes that depend on their constructors, setters and callbacks, and unusual combinations of types.</summary>
internal static class IdiomCases
{
    public static void AddTo(Corpus corpus)
    {
        AddClasses(corpus);
        AddCombinations(corpus);
    }

    private static void AddClasses(Corpus corpus)
    {
        Both(corpus, "idiom/subscription", () => new Observed { Items = { 1 } }, v => Print(v.NoticesAnAddition()));
        Both(corpus, "idiom/view", () => new Viewed { Items = { 1 } }, v => InOrder(v.View))
            .ForEach(one => one.MayDifferAsValue = true);
        Both(corpus, "idiom/setter-wires", () => new Wired { Source = Box.Of(3) }, v => Print(v.Read()));
        Both(corpus, "idiom/setter-indexes", () => new SetterIndexed { Names = ["a"] }, v => Print(v.Has("a")));
        Both(corpus, "idiom/constructor-captures", () => new Greeting("Ada"), v => v.Say());
        Both(corpus, "idiom/pending-events", () => new Aggregate { Total = 1 }.After(v => v.Raise(new { A = 1 })), v => Print(v.Total))
            .ForEach(one => one.MarkUnstorable("pending"));
        Both(corpus, "idiom/stopwatch", () => new Timed { Count = 1 }, v => $"{v.Count} | {v.IsBusy}");
        Both(corpus, "idiom/setter-stamps", () => new Touched { Name = "a" }, v => Print(v.Name));
        Both(
            corpus, "idiom/cached-hash", () => new HashSet<HashCaching> { new() { Code = "a" } },
            v => Print(v.Contains(new() { Code = "a" })));
        Both(
            corpus, "idiom/cycle-in-set",
            () => new Friend { Id = 1 }.After(v => v.Friends.Add(v)),
            v => Print(v.Friends.Contains(v)),
            refusable: true);
        Both(corpus, "idiom/packs-itself", () => new Packing().After(v => v.Words().Add("a")), v => InOrder(v.Words()));
        Both(
            corpus, "idiom/enumerable",
            () => new RecentNumbers { 1 }.After(v => v.Capacity = 5),
            v => $"{InOrder(v)} | {v.Capacity}",
            refusable: true);
        Both(corpus, "idiom/derived-dictionary", () => new Headers { ["a"] = "b" }, v => v["A"]);
        Both(corpus, "idiom/struct-initializer", () => default(Limited), v => Print(v.Limit));
        Both(corpus, "idiom/singleton", () => new Tiered { IsPaid = true }, v => Print(v.IsPaid));
        Both(corpus, "idiom/callback", () => new Indexed().After(v => v.Add("a")), v => Print(v.Has("a")));
        Both(corpus, "idiom/locks", () => new Busy { Name = "Ada" }, v => v.Greet("Hi"));
        Both(corpus, "idiom/message", () => new Invoice { Payments = { new Payment() }, Labels = { ["$id"] = "a" } }, Print);
        Both(corpus, "idiom/custom-comparer", () => new Ranking { Scores = { 1, 2 } }, v => InOrder(v.Scores));
        Both(corpus, "idiom/assigned-comparer", () => new HashSet<string>(new SameLength()) { "a" }, AnyOrder)
            .ForEach(one => one.MarkUnstorable(Corpus.Payload));
        Both(corpus, "idiom/comment", () => "*/ /* */", Print);
        Both(corpus, "idiom/long-in-object", () => (object)5L, v => Print(Cast<long>(v)));
        Both(corpus, "idiom/regex", () => new System.Text.RegularExpressions.Regex("a+"), v => Print(v.IsMatch("a")));
        Both(corpus, "idiom/exception", () => new InvalidOperationException("a"), v => v.Message);
        Both(corpus, "idiom/type", () => typeof(int), Print);
        Both(corpus, "idiom/token", () => Newtonsoft.Json.Linq.JObject.Parse("{a:1.10}"), Print);
    }

    private static void AddCombinations(Corpus corpus)
    {
        corpus.Member(
            "idiom/times-in-set", () => ImmutableHashSet.Create(DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(3))), InOrder);
        corpus.Member("idiom/ambiguous-hour", () => new DateTime(2027, 10, 31, 0, 30, 0, DateTimeKind.Utc).ToLocalTime(), v => $"{v:O}");
        corpus.Member(
            "idiom/keys-in-one-minute",
            () => new Dictionary<TimeOnly, int> { [new(9, 0, 1)] = 1, [new(9, 0, 2)] = 2 },
            v => Print(v[new(9, 0, 1)]));
        corpus.Member(
            "idiom/bytes-as-key", () => new Dictionary<byte[], int> { [[1]] = 1 }, v => InOrder(v.Keys.Single()), refusable: true);
        corpus.Member("idiom/covariant-array", () => (object[])new[] { "a" }, InOrder);
        corpus.Member("idiom/signed-bytes", () => new sbyte[] { -1 }, InOrder);
        corpus.Member(
            "idiom/lower-bound", () => Array.CreateInstance(typeof(int), [1], [5]), v => Print(v.GetLowerBound(0)), refusable: true);
        corpus.Member(
            "idiom/node-ignoring-case",
            () => new JsonObject(new JsonNodeOptions { PropertyNameCaseInsensitive = true }) { ["a"] = 1 },
            v => Print(v["a"]),
            refusable: true);
        corpus.Member("idiom/deep-element", () => JsonElement.Parse(new string('[', 60) + new string(']', 60)), v => v.GetRawText());
        corpus.Member(
            "idiom/duplicate-keys",
            () => JsonElement.Parse("""{"a":1,"a":1e999,"*/":2}"""),
            v => InOrder(v.EnumerateObject().Select(p => p.Value)));
        corpus.Member(
            "idiom/regex-options",
            () => new System.Text.RegularExpressions.Regex("a", default, TimeSpan.FromSeconds(1)),
            v => Print(v.MatchTimeout),
            refusable: true);
        corpus.Member(
            "idiom/queue-comparer",
            () => new PriorityQueue<int, int>([(1, 1), (2, 2)], Comparer<int>.Create((a, b) => b - a)),
            v => Print(v.Peek()),
            refusable: true);
        corpus.Member(
            "idiom/bounded",
            () => new System.Collections.Concurrent.BlockingCollection<int>(5),
            v => Print(v.BoundedCapacity),
            refusable: true);
        corpus.Member("idiom/delegate", () => (Func<int>)(() => 1), v => Print(v()), refusable: true);
        corpus.Member("idiom/task", () => Task.FromResult(1), v => Print(v.IsCompleted), refusable: true);
        corpus.Member("idiom/media-type", () => new BinaryData("a", "text/plain"), v => Print(v.MediaType), refusable: true);
        corpus.Member(
            "idiom/claims",
            () => new System.Security.Claims.ClaimsIdentity([new("role", "admin")], "cookie"),
            v => InOrder(v.Claims),
            refusable: true);
    }

    // An end user's text can make the provider choose another form for the whole state, which must not affect the other members.
    private static List<Case> Both<T>(Corpus corpus, string name, Func<T> create, Func<T, string> observe, bool refusable = false) =>
    [
        corpus.Member(name, create, observe, refusable),
        corpus.Member($"{name}/beside-text", () => (create(), (object)"2027-01-02T09:00:00.5+05:30"), v => observe(v.Item1), refusable),
        corpus.Member(
            $"{name}/beside-key",
            () => (create(), new Dictionary<string, string> { ["$ref"] = "a" }),
            v => $"{observe(v.Item1)} | {InOrder(v.Item2)}",
            refusable),
    ];
}

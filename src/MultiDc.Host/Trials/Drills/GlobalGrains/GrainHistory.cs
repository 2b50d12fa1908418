using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.GlobalGrains;

/// <summary>A call of <c>multidc-bank</c>. Times are timestamps of this machine. Without an end, its outcome is unknown.</summary>
internal sealed record GrainCall(string Kind, string Key, string Argument, long Start, long? End = null, string? Result = null);

/// <summary>Judges the calls that the processes of <c>multidc-bank</c> have recorded.</summary>
internal sealed class GrainHistory(IReadOnlyList<GrainCall> calls)
{
    public const string CachedGet = "cached-get";

    /// <summary>Marks the moment at which a cache has answered a <see cref="CachedGet"/>.</summary>
    public const string Hit = "hit";

    public IReadOnlyList<GrainCall> Calls => calls;

    public static GrainHistory Read(IEnumerable<string> files) => new([.. files.SelectMany(static file => Parse(File.ReadAllText(file)))]);

    /// <summary>A line without its end was cut by a kill, and does not count.</summary>
    public static IEnumerable<GrainCall> Parse(string text)
    {
        var byNumber = new Dictionary<string, GrainCall>();
        foreach (var words in text.Split('\n').SkipLast(1).Select(static line => line.Split(' ')))
        {
            byNumber[words[0]] = words is [_, _, var kind, var key, var argument]
                ? new(kind, key, argument, long.Parse(words[1]))
                : byNumber[words[0]] with { End = long.Parse(words[1]), Result = words[2] };
        }

        return byNumber.Values;
    }

    public IEnumerable<GrainCall> Answered(string kind) => calls.Where(call => call.Kind == kind && call.End is not null);

    /// <summary>
    /// Leaves out the reads of prices between two timestamps. While prices are not global, each cluster answers from its own activation.
    /// Their writes remain, because ETags still order them.
    /// </summary>
    public GrainHistory WithoutPriceReads(long from, long to) =>
        new([.. calls.Where(call => !(IsPrice(call) && !Writes(call) && call.End >= from && call.Start <= to))]);

    /// <param name="freshFrom">Answers from memory that began before this may be stale.</param>
    public IEnumerable<string> FindProblems(long freshFrom = 0)
    {
        var operations = calls.Where(static call => call is { Kind: "increment" } or { Kind: "get" or CachedGet, End: not null })
            .Select(ToOperation).Where(operation => operation.Kind == OperationKind.Cas || operation.Start >= freshFrom);
        if (LinearizabilityChecker.Check([.. operations]) is not Linearizable and var verdict)
        {
            yield return $"the counters are not linearizable: {verdict.Explain()}";
        }

        if (Answered("audit").Where(static audit => audit.Result != "0").ToArray() is [var first, ..] wrong)
        {
            yield return $"{wrong.Length} audits have found a sum other than 0, such as {first.Result}";
        }

        foreach (var list in Answered("list"))
        {
            var entries = list.Result!.Split(',');
            var lost = Answered("append").Where(one => one.Key == list.Key && one.End < list.Start).Select(static one => one.Argument)
                .Except(entries).Count();
            if (entries.Length - entries.Distinct().Count() is var repeated && lost + repeated > 0)
            {
                yield return $"journal {list.Key} lacks {lost} acknowledged events, and repeats {repeated}";
            }
        }
    }

    private static bool IsPrice(GrainCall call) => call.Key.EndsWith("/price", StringComparison.Ordinal);

    // An increment that finds another value has only read it.
    private static bool Writes(GrainCall call) => call.Kind == "increment" && (call.End is null || call.Result == call.Argument);

    private static Operation ToOperation(GrainCall call, int number)
    {
        var writes = Writes(call);
        return new()
        {
            Client = number,
            Kind = writes ? OperationKind.Cas : OperationKind.Get,
            Key = call.Key,
            Expect = writes && call.Argument != "0" ? call.Argument : null,
            Value = writes ? $"{int.Parse(call.Argument) + 1}" : null,
            Output = call.End is null ? null : writes ? "true" : call.Result == "0" ? null : call.Result,
            Start = call.Start,
            End = call.End,
            Result = call.End is null ? OperationResult.Unknown : OperationResult.Ok,
        };
    }
}

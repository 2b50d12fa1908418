using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;
using MultiDc.StateCorpus.States.Plain;

namespace MultiDc.StateCorpus.Cases;

/// <summary>The unions and collections of FSharp.Core.</summary>
internal static class FSharpCases
{
    public static void AddTo(Corpus corpus)
    {
        corpus.Member("fsharp/Some", () => FSharpOption<int>.Some(0), Print);
        corpus.Member("fsharp/None", () => FSharpOption<int>.None, Print);
        corpus.Member("fsharp/Some-null", () => FSharpOption<string?>.Some(null), v => Print(v is null), refusable: true);
        corpus.Member("fsharp/Some-date-text", () => FSharpOption<string>.Some("2027-01-02T09:00:00Z"), v => v.Value);
        corpus.Member("fsharp/Some-class", () => FSharpOption<Balance>.Some(new() { Credit = 1 }), v => Print(v.Value.Credit));
        corpus.Member("fsharp/Some-opaque", () => FSharpOption<Opaque>.Some(Opaque.Of(7)), v => Print(v.Value.Reveal()), refusable: true);
        corpus.Member("fsharp/ValueSome", () => FSharpValueOption<int>.Some(3), v => Print(v.Value), refusable: true);
        corpus.Member("fsharp/ValueNone", () => FSharpValueOption<int>.None, v => Print(v.IsNone), refusable: true);
        corpus.Member(
            "fsharp/Result", () => FSharpResult<int, string>.NewError("no"), v => $"{v.IsError} | {v.ErrorValue}", refusable: true);
        corpus.Member(
            "fsharp/Choice",
            () => FSharpChoice<int, string>.NewChoice2Of2("b"),
            v => ((FSharpChoice<int, string>.Choice2Of2)v).Item,
            refusable: true);
        corpus.Member("fsharp/Ref", () => new FSharpRef<int>(3), v => Print(v.Value));
        corpus.Everywhere("fsharp/List", () => ListModule.OfArray([3, 1, 2]), InOrder);
        corpus.Member("fsharp/List-empty", () => FSharpList<int>.Empty, InOrder);
        corpus.Member("fsharp/List-long", () => ListModule.OfSeq(Enumerable.Range(0, 500)), v => Print(v.Sum()));
        corpus.Everywhere("fsharp/Set", () => SetModule.OfArray([3, 1, 2, 4]), InOrder);
        corpus.Everywhere("fsharp/Map", () => MapModule.OfArray([Tuple.Create("b", 1), Tuple.Create("a", 0)]), InOrder);
        corpus.Untyped("fsharp/Some", () => FSharpOption<int>.Some(1), Print);
    }
}

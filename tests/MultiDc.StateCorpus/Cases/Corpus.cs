using MultiDc.StateCorpus.States.Generated;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Collects the cases, and places values where a state can hold them.</summary>
internal sealed class Corpus
{
    public const string Payload = nameof(Box<>.Payload);

    private readonly OrderedDictionary<string, Case> cases = [];

    public static IEnumerable<Case> Create()
    {
        var corpus = new Corpus();
        ScalarCases.AddTo(corpus);
        CollectionCases.AddTo(corpus);
        ComparerCases.AddTo(corpus);
        TextCases.AddTo(corpus);
        JsonCases.AddTo(corpus);
        GeneratedClassCases.AddTo(corpus);
        PlainClassCases.AddTo(corpus);
        IdiomCases.AddTo(corpus);
        OrleansCases.AddTo(corpus);
        MultiDcCases.AddTo(corpus);
        ProtobufCases.AddTo(corpus);
        NodaTimeCases.AddTo(corpus);
        FSharpCases.AddTo(corpus);
        LargeCases.AddTo(corpus);
        return corpus.cases.Values;
    }

    public Case Add<T>(string name, Func<IServiceProvider, T> create, Func<T, string> observe, string? refusable = null)
    {
        var added = new Case<T>(name, create, observe) { RefusableMember = refusable };
        cases.Add(name, added);
        return added;
    }

    public Case Add<T>(string name, Func<T> create, Func<T, string> observe, string? refusable = null) =>
        Add(name, _ => create(), observe, refusable);

    public Case Member<T>(string name, Func<T> create, Func<T, string> observe, bool refusable = false) =>
        Add($"{name}/member", () => Box.Of(create()), box => observe(box.Payload), refusable ? Payload : null);

    /// <summary>Adds a member of type object. It can be refused, because the state does not declare the value's type.</summary>
    public Case Untyped<T>(string name, Func<T> create, Func<T, string> observe) =>
        Add($"{name}/object", () => Box.Of<object?>(create()), box => observe(Cast<T>(box.Payload)), Payload);

    public Case Root<T>(string name, Func<T> create, Func<T, string> observe, bool refusable = false) =>
        Add($"{name}/root", create, observe, refusable ? "" : null);

    public Case Key<T>(string name, T key, Func<T, string> observe, bool refusable = false)
        where T : notnull =>
        Add(
            $"{name}/key",
            () => Box.Of(new Dictionary<T, string> { [key] = "found" }),
            box => $"{observe(box.Payload.Keys.Single())} | {box.Payload.GetValueOrDefault(key)}",
            refusable ? Payload : null);

    /// <summary>Adds a value as a typed member, in a member of type object, and as the state itself.</summary>
    public void Everywhere<T>(string name, Func<T> create, Func<T, string> observe, bool refusable = false)
    {
        Member(name, create, observe, refusable);
        Untyped(name, create, observe);
        Root(name, create, observe, refusable);
    }
}

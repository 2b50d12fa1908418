using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Routing;
using MultiDc.Routing.Tls;
using MultiDc.StateCorpus.Running;
using MultiDc.StateCorpus.States.Generated;
using Orleans.EventSourcing.LogStorage;
using Orleans.Serialization;
using Orleans.Transactions;

namespace MultiDc.StateCorpus.Cases;

/// <summary>MultiDc's own types. In 0.6.0 and before, they were in the assemblies MultiDc.Abstractions and MultiDc.Routing.</summary>
internal static class MultiDcCases
{
    private static readonly Serializer Events = new ServiceCollection().AddSerializer().BuildServiceProvider()
        .GetRequiredService<Serializer>();

    public static void AddTo(Corpus corpus)
    {
        Serializable(corpus, "multidc/Revision", () => new Revision(7), Print);
        Serializable(corpus, "multidc/Guard", () => new Guard("jobs", 9), Print);
        Serializable(corpus, "multidc/Guard-of-lock", GuardOfLock, v => JsonSerializer.Serialize(v));
        Serializable(corpus, "multidc/Rejected", () => (WriteResult)new Rejected(RejectionReason.InvalidArgument, "why"), Print);
        Declared(corpus, "multidc/WatchToken", () => WatchToken.Parse("w1:default:8:3=120:e03e2bc7"), Print, refusable: true);
        Declared(corpus, "multidc/RejectionReason", () => RejectionReason.InvalidArgument, Print);
        Declared(corpus, "multidc/TlsMode", () => (TlsMode)1, Print);
        Declared(corpus, "multidc/DatacenterOptions", () => new DatacenterOptions { Name = "east" }, v => v.Name);
        Event(corpus, "multidc/RejectionReason-list", () => new List<RejectionReason> { RejectionReason.InvalidArgument }, InOrder)
            .CannotDowngradeIn = Enum.GetValues<StoredAs>();
        corpus.Key("multidc/Revision", new Revision(7), Print, refusable: true);
    }

    // This program is also built against the previous release, whose guard may lack the property.
    private static Guard GuardOfLock() =>
        JsonSerializer.Deserialize<Guard>("""{"Name":"job","Token":9,"Lock":"1:0:default:18:multidc.lock/{job}0123 host:1"}""")!;

    // The places for a type with [GenerateSerializer], which Orleans permits everywhere.
    private static void Serializable<T>(Corpus corpus, string name, Func<T> create, Func<T, string> observe)
    {
        Declared(corpus, name, create, observe);
        corpus.Untyped(name, create, observe);
        corpus.Untyped($"{name}-exact", () => new Stack<T>([create(), create()]), v => observe(v.Peek()));
        corpus.Add(
            $"{name}/journal",
            () => new LogStateWithMetaData<object> { Log = [create()!] },
            v => observe(Cast<T>(v.Log.Single())),
            refusable: "Log");
        corpus.Add(
            $"{name}/transactional",
            () => new TransactionalStateRecord<Box<T>> { CommittedState = Box.Of(create()) },
            v => observe(v.CommittedState.Payload));
        Event(corpus, name, create, observe);
    }

    private static void Declared<T>(Corpus corpus, string name, Func<T> create, Func<T, string> observe, bool refusable = false)
    {
        corpus.Member(name, create, observe, refusable);
        corpus.Root(name, create, observe, refusable);
        corpus.Member($"{name}-array", () => new[] { create() }, v => observe(v.Single()), refusable);
        Case[] polymorphic =
        [
            corpus.Member($"{name}-list", () => (IList<T>)new List<T> { create() }, v => observe(v.Single()), refusable),
            corpus.Untyped($"{name}-array", () => new[] { create() }, v => observe(v.Single())),
            corpus.Untyped($"{name}-list", () => new List<T> { create() }, v => observe(v.Single())),

            // Ordinary JSON has no faithful form for a memory, so this state gets an exact copy.
            corpus.Member(
                $"{name}-exact",
                () => (Bytes: new ReadOnlyMemory<byte>([1]), Items: (IList<T>)new List<T> { create() }),
                v => $"{v.Bytes.Length} | {observe(v.Items.Single())}",
                refusable),
        ];

        // An enum has no alias, so Orleans' binary format names its present assembly in the type of a collection.
        if (typeof(T).IsEnum)
        {
            Array.ForEach(polymorphic, static one => one.CannotDowngradeIn = [StoredAs.Binary]);
        }
    }

    // Streams and outboxes store an event as Orleans serializes it for a place of type object.
    private static Case Event<T>(Corpus corpus, string name, Func<T> create, Func<T, string> observe) => corpus.Add(
        $"{name}/event",
        () => Box.Of(Events.SerializeToArray<object?>(create())),
        v => observe((T)Events.Deserialize<object>(v.Payload)!));
}

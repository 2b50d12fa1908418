using System.Net;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.StateCorpus.States.Generated;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Grain references and Orleans' identifiers.</summary>
internal static class OrleansCases
{
    private static readonly Dictionary<string, string> Keys = new()
    {
        ["simple"] = "ada",
        ["date"] = "2027-01-02T09:00:00Z",
        ["date-microsoft"] = "/Date(1)/",
        ["punctuation"] = " a/b+c:\"$ref\"\0😀",
    };

    public static void AddTo(Corpus corpus)
    {
        foreach (var (name, key) in Keys)
        {
            var id = GrainId.Create("user", key);
            corpus.Add($"orleans/reference-{name}/member", services => Box.Of(Grain(services, id)), v => Describe(v.Payload));
            corpus.Add($"orleans/reference-{name}/set", services => new HashSet<IUser> { Grain(services, id) }, v => Describe(v.Single()));
            corpus.Member($"orleans/GrainId-{name}", () => id, Print);
            corpus.Key($"orleans/GrainId-{name}", id, Print, refusable: true);
            corpus.Member($"orleans/StreamId-{name}", () => StreamId.Create(key, key), v => $"{v.GetNamespace()} | {v.GetKeyAsString()}");
        }

        var ada = GrainId.Create("user", "ada");
        corpus.Add(
            "orleans/reference/object",
            services => Box.Of<object>(Grain(services, ada)),
            v => Describe((IUser)v.Payload),
            refusable: "Payload");
        corpus.Add(
            "orleans/reference/key",
            services => Box.Of(new Dictionary<IUser, int> { [Grain(services, ada)] = 1 }),
            v => Describe(v.Payload.Keys.Single()),
            refusable: "Payload");
        corpus.Member("orleans/reference-null", () => (IUser?)null, Print);
        corpus.Member("orleans/GrainId-default", () => default(GrainId), v => Print(v.IsDefault));
        corpus.Member(
            "orleans/GrainId-binary",
            () => new GrainId(ada.Type, new IdSpan([0xff, 0xfe])),
            v => InOrder(v.Key.Value.ToArray()),
            refusable: true);
        corpus.Member("orleans/GrainType", () => ada.Type, Print, refusable: true);
        corpus.Member("orleans/StreamId-default", () => default(StreamId), v => Print(v.FullKey.Length));
        corpus.Member("orleans/QualifiedStreamId", () => new QualifiedStreamId("p", StreamId.Create("a", 1)), Print);
        corpus.Member("orleans/SiloAddress", () => SiloAddress.New(IPAddress.Loopback, 1, 2), Print);
        corpus.Member("orleans/sequence-token", () => (StreamSequenceToken)new EventSequenceTokenV2(5, 1), Print);
        corpus.Member("orleans/Immutable", () => new Orleans.Concurrency.Immutable<string>("a"), v => Print(v.Value), refusable: true);
    }

    private static IUser Grain(IServiceProvider services, GrainId id) => services.GetRequiredService<IGrainFactory>().GetGrain<IUser>(id);

    private static string Describe(IUser user) => user.GetGrainId().ToString();
}

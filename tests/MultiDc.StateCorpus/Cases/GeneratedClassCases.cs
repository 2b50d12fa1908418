using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.StateCorpus.States.Generated;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Classes and records that have an Orleans serializer.</summary>
internal static class GeneratedClassCases
{
    public static void AddTo(Corpus corpus)
    {
        AddMembers(corpus);
        AddInitializers(corpus);
        AddBehavior(corpus);
        AddGraphs(corpus);
    }

    private static void AddMembers(Corpus corpus)
    {
        corpus.Everywhere("generated/record", () => new Person("Ada", 0), Print);
        corpus.Everywhere("generated/struct", () => new Money(2.5m, "EUR"), Print);
        corpus.Key("generated/record", new Person("Ada", 1), Print, refusable: true);
        corpus.Add("generated/optional-parameters", () => new Retry(0, null), Print).IsRequiredInBinary = true;
        corpus.Add("generated/required", () => new Ticket { Title = "a", Seat = 4 }, Print).IsRequiredInBinary = true;
        corpus.Add("generated/private-field", () => new Counter().After(v => v.Raise()), v => Print(v.Current()));
        corpus.Add("generated/private-setter", () => new Order().After(v => v.Ship()), v => Print(v.IsShipped));
        corpus.Add("generated/private-list", () => new Order().After(v => v.Add("tea")), v => InOrder(v.Lines));
        corpus.Add("generated/get-only", () => new Stamped(7), v => Print(v.Number));
        corpus.Add("generated/member-without-id", () => new PartlyMarked { Marked = 1, Unmarked = 2 }, v => $"{v.Marked} | {v.Unmarked}");
        corpus.Add(
            "generated/hidden-member",
            () => new Hiding { Code = "b" }.After(v => ((Hidden)v).Code = 1),
            v => $"{v.Code} | {((Hidden)v).Code}",
            refusable: "Code");
        corpus.Add(
            "generated/list-with-member",
            () => new Page { 1, 2 }.After(v => v.Total = 7),
            v => $"{InOrder(v)} | {v.Total}",
            refusable: "Total");
        corpus.Add("generated/equal-by-id", () => Box.Of(new Entity { Id = 1 }.After(v => v.Rename("Ada"))), v => Print(v.Payload.Name));
        corpus.Add("generated/surrogate", () => Box.Of(Foreign.Of(7)), v => Print(v.Payload.Reveal()), refusable: "Payload");
    }

    private static void AddInitializers(Corpus corpus)
    {
        corpus.Add(
            "generated/initial/untouched",
            () => new Preferences(),
            v => $"{v.IsActive} | {v.Limit} | {Print(v.Note)} | {InOrder(v.Tags)} | {Print(v.Quota)}").IsRequiredInBinary = true;
        corpus.Add(
            "generated/initial/cleared",
            () => new Preferences { IsActive = false, Limit = 0, Note = null, Tags = [], Quota = null },
            v => $"{v.IsActive} | {v.Limit} | {Print(v.Note)} | {InOrder(v.Tags)} | {Print(v.Quota)}").IsRequiredInBinary = true;
        corpus.Add(
            "generated/initial/changed",
            () => new Preferences { Tags = ["b"], Quota = 0 },
            v => $"{v.IsActive} | {v.Limit} | {Print(v.Note)} | {InOrder(v.Tags)} | {Print(v.Quota)}").IsRequiredInBinary = true;
        corpus.Add(
            "generated/initial/null-list",
            () => new Preferences { Tags = null },
            v => $"{v.IsActive} | {v.Limit} | {Print(v.Note)} | {InOrder(v.Tags)} | {Print(v.Quota)}").IsRequiredInBinary = true;
        corpus.Add("generated/initial/nested", () => new Profile { Limits = new() }, v => $"{v.Limits.Payload}");
        corpus.Add("generated/initial/random", () => new Profile { Id = Guid.Empty }, v => $"{v.Id}");
        corpus.Add("generated/initial/subclass", () => new Profile { Pet = new() { Name = "Tom" } }, v => Print(v.Pet));
        corpus.Add("generated/initial/default-value-attribute", () => new Profile { Level = 5 }, v => $"{v.Level}");
        corpus.Add("generated/initial/static-list", () => new SharesDefaults { Roles = ["admin"] }, v => $"{InOrder(v.Roles.TakeLast(1))}");
    }

    private static void AddBehavior(Corpus corpus)
    {
        corpus.Add("generated/setter/never-called", () => new Contact(), v => Print(v.HasPhone))
            .IsRequiredAsValue = true;
        corpus.Add("generated/setter/unmarked-never-called", () => new ContactWithUnmarkedFlag(), v => Print(v.HasPhone))
            .IsRequiredAsValue = true;
        corpus.Add("generated/setter/unmarked-called", () => new ContactWithUnmarkedFlag { Phone = "1" }, v => Print(v.HasPhone));
        corpus.Add("generated/setter/called", () => new Contact { Phone = "1" }, v => $"{v.HasPhone} | {v.Phone}");
        corpus.Add("generated/setter/beside-cleared-member", () => new Contact { IsActive = false }, v => $"{v.HasPhone} | {v.IsActive}")
            .IsRequiredAsValue = true;
        corpus.Add("generated/setter/called-with-null", () => new Contact { Phone = null }, v => Print(v.HasPhone), refusable: "Phone");
        corpus.Add("generated/setter/validates", () => new Validated(), v => $"{v.Quantity} | {Print(v.Name)}")
            .IsRequiredAsValue = true;
        corpus.Add(
            "generated/setter/validates-beside-cleared-member",
            () => new Validated { IsActive = false },
            v => $"{v.Quantity} | {v.IsActive}");
        corpus.Add(
            "generated/setter/counts",
            () => new Versioned { Title = "a" }.After(v => v.Title = "b"),
            v => $"{v.Title} | {v.Edits}",
            refusable: "Edits");
        corpus.Add("generated/dirty-flag", () => new Busy { Name = "Ada" }.After(v => v.AcceptChanges()), v => Print(v.Name));
        corpus.Add("generated/cache", () => new Busy { Name = "Ada" }.After(v => v.Greet("Hello")), v => v.Greet("Hi"));
        corpus.Add("generated/event", () => new Busy { Name = "Ada" }.After(v => v.Changed += (_, _) => { }), v => Print(v.Name));
        corpus.Add(
            "generated/injected",
            services => new Busy { Name = "Ada" }.After(v => v.Attach(services, services.GetRequiredService<ILogger<Busy>>())),
            v => Print(v.Name)).MarkUnstorable("services");
        corpus.Add("generated/ignored", () => new Busy { Name = "Ada", Scratch = 3 }, v => Print(v.Name));
        corpus.Add("generated/computed", () => new Computing { Items = [1, 2] }, v => $"{v.Sum} | {InOrder(v.Doubled)}");
        corpus.Add(
            "generated/callback/rebuilds", () => new Indexed().After(v => v.Add("Ada")), v => $"{InOrder(v.Names)} | {v.Has("Ada")}");
        corpus.Add("generated/callback/resets", () => new Connection { User = "Ada", IsOnline = true }, v => Print(v.User));
        corpus.Add(
            "generated/callback/beside-memory",
            () => new Connection { IsOnline = true, Token = new byte[] { 1 } },
            v => InOrder(v.Token.ToArray()));
        corpus.Add("generated/clock-and-counter", () => new Monitored { Content = Box.Of(3) }.After(v => v.Read()), v => Print(v.Read()));
        corpus.Add("generated/lazy-getter", () => new Monitored(), v => Print(v.Read()));
        corpus.Add("generated/should-serialize", () => Customized.Named("Ada").After(v => v.Draft = "a"), v => v.Name);
        corpus.Add("generated/extension-data", () => Customized.Named("Ada").After(v => v.Others["a"] = "b"), v => InOrder(v.Others));
        corpus.Add("generated/converter/enum", () => new Converted { Day = DayOfWeek.Friday, Renamed = 2 }, v => $"{v.Day} | {v.Renamed}");
        corpus.Add("generated/converter/rounds", () => new Converted { At = DateTime.UnixEpoch.AddSeconds(1.5) }, v => $"{v.At:s}");
        corpus.Member("generated/converter/type", () => new Sku("a-1"), Print);
        corpus.Key("generated/converter/type", new Sku("a-1"), Print);
    }

    private static void AddGraphs(Corpus corpus)
    {
        corpus.Add("generated/subclass", () => Box.Of<Animal>(new Dog { Name = "Rex", Tricks = 3 }), v => Print(v.Payload));
        corpus.Add("generated/subclass-root", () => (Animal)new Dog { Name = "Rex", Tricks = 3 }, Print);
        corpus.Add("generated/interface", () => new List<IPet> { new Dog { Tricks = 3 }, new Animal() }, InOrder);
        corpus.Add("generated/cycle/self", () => new Node().After(v => v.Next = v), v => Print(v.Next == v));
        corpus.Add(
            "generated/cycle/parent", () => new Node().After(v => v.Children.Add(new() { Next = v })), v => Print(v.Children[0].Next == v));
        corpus.Add(
            "generated/cycle/constructor",
            () => new Team([]).After(v => v.Rivals.Add(v)),
            v => Print(ReferenceEquals(v.Rivals[0], v)),
            refusable: "Rivals");
        corpus.Add(
            "generated/shared/object",
            () => new Node { Next = new() }.After(v => v.Children.Add(v.Next!)),
            v => Print(v.Children[0] == v.Next));
        corpus.Add("generated/shared/record", () => Enumerable.Repeat(new Person("Ada", 1), 2).ToList(), InOrder).IsRequiredInBinary = true;
        corpus.Add(
            "generated/shared/list-content",
            () => Enumerable.Repeat(new List<int> { 1 }, 2).ToList(),
            v => InOrder(v.Select(InOrder))).IsRequiredInBinary = true;
        corpus.Add(
            "generated/shared/dictionary", () => Enumerable.Repeat(new Dictionary<string, int>(), 2).ToList(), v => Print(v[0] == v[1]));
        corpus.Add("generated/shared/equal-but-separate", () => new List<Animal> { new(), new() }, v => Print(ReferenceEquals(v[0], v[1])));
        corpus.Add("generated/depth/30", () => Node.Chain(30), v => Print(v.Length()));
        corpus.Add("generated/depth/200", () => Node.Chain(200), v => Print(v.Length()), refusable: "Next");
    }
}

using MultiDc.StateCorpus.States.Generated;
using MultiDc.StateCorpus.States.Plain;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Classes without any Orleans attribute.</summary>
internal static class PlainClassCases
{
    public static void AddTo(Corpus corpus)
    {
        corpus.Everywhere("plain/class", () => new Balance { Credit = 5 }, v => Print(v.Credit));
        corpus.Everywhere("plain/record", () => new Address("Oslo", Tier.Gold), Print);
        corpus.Member("plain/struct", () => new Cell { Row = 1 }, v => Print(v.Row));
        corpus.Member("plain/union", () => new Recipient(new Address("Oslo", Tier.Gold)), v => Print(v.Value));
        corpus.Root("plain/union", () => new Recipient(7), v => $"{v.Value} | {v.Value is int}");
        corpus.Add("plain/closed", () => new List<Payment> { new Cash(5), new DebitCard(new("Oslo", Tier.Gold)) }, InOrder);
        corpus.Add("plain/closed-generic", () => new Envelope<Answer<Tier>>(new Found<Tier>(Tier.Gold)), Print);
        corpus.Key("plain/enum", Tier.Gold, Print);
        corpus.Add(
            "plain/members",
            () => new Customer { Home = new("Oslo", Tier.Gold), Accounts = { ["a"] = [new() { Credit = 1 }] }, Seat = new() { Row = 2 } },
            v => $"{v.Home} | {v.Accounts["a"][0].Credit} | {v.Seat?.Row}");
        corpus.Add("plain/recursive", () => new Customer().After(v => v.Referrer = v), v => Print(v.Referrer == v));
        corpus.Add("plain/interface-member", () => new Customer { Notes = new List<Customer.Note> { new("a") } }, v => InOrder(v.Notes));
        corpus.Add(
            "plain/array-in-interface-member", () => new Customer { Notes = new Customer.Note[] { new("a") } }, v => InOrder(v.Notes));
        corpus.Add("plain/initial-value", () => new Customer { IsActive = false }, v => Print(v.IsActive));
        corpus.Add("plain/generic", () => new Envelope<(Tier, Address)>((Tier.Gold, new("Oslo", Tier.Basic))), Print);
        corpus.Add("plain/list", () => new List<Balance> { new() { Credit = 1 } }, v => Print(v[0].Credit));
        corpus.Add(
            "plain/memory",
            () => new Envelope<ReadOnlyMemory<byte>>(new byte[] { 1, 2 }),
            v => InOrder(v.Content.ToArray()),
            refusable: "Content");
        corpus.Add("plain/stack", () => new Envelope<Stack<int>>(new([1, 2])), v => InOrder(v.Content), refusable: "Content");
        corpus.Add(
            "plain/undeclared-subclass",
            () => Box.Of<Balance>(new Overdraft { Limit = 9 }),
            v => Print(((Overdraft)v.Payload).Limit),
            refusable: "Payload");
        corpus.Add("plain/inherited", () => new Overdraft { Credit = 1, Limit = 9 }, v => $"{v.Credit} | {v.Limit}");
        corpus.Add("plain/private-setter", () => new Wallet().After(v => v.Pay(5)), v => Print(v.Total), refusable: "Total");
        corpus.Add("plain/private-list", () => new Basket().After(v => v.Add("tea")), v => InOrder(v.Items), refusable: "Items");
        corpus.Add(
            "plain/private-field-behind-getter", () => new Meter().After(v => v.Advance()), v => Print(v.Reading), refusable: "Reading");
        corpus.Add("plain/only-private-fields", () => Box.Of(Opaque.Of(7)), v => Print(v.Payload.Reveal()), refusable: "Payload");
        corpus.Add("plain/nullable-opaque", () => Box.Of<Opaque?>(Opaque.Of(7)), v => Print(v.Payload?.Reveal()), refusable: "Payload");
        corpus.Add("plain/constructor-other-name", () => new Temperature(21), v => Print(v.Celsius), refusable: "Celsius");
        corpus.Add("plain/cache", () => new Catalog { Names = ["a", "b"] }.After(v => v.Find("a")), v => Print(v.Find("b")));
        corpus.Add("plain/setter-never-called", () => new Patch(), v => Print(v.HasPhone));
        corpus.Add("plain/data-contract", () => new Contracted { Scratch = 1 }.After(v => v.Raise()), v => Print(v.Current()));
        corpus.Add("plain/keyed-collection", () => new AddressBook { new("Oslo", Tier.Gold) }, v => Print(v["OSLO"]));
    }
}

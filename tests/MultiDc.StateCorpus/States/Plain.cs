using System.Collections.ObjectModel;
using System.Runtime.Serialization;

namespace MultiDc.StateCorpus.States.Plain;

public enum Tier { Basic, Gold }

public class Balance
{
    public int Credit { get; set; }
}

public sealed class Overdraft : Balance
{
    public int Limit { get; set; }
}

public sealed record Address(string City, Tier Tier);

public sealed record Envelope<T>(T Content);

public union Recipient(Address, Balance, int);

public closed record Payment;

public sealed record Cash(int Amount) : Payment;

public closed record Card : Payment;

public sealed record DebitCard(Address Holder) : Card;

public closed record Answer<T>;

public sealed record Found<T>(T Content) : Answer<T>;

public struct Cell
{
    public int Row;
}

public sealed class Customer
{
    public bool IsActive { get; set; } = true;

    public Address? Home { get; set; }

    public Cell? Seat { get; set; }

    public Customer? Referrer { get; set; }

    public Dictionary<string, Balance[]> Accounts { get; } = [];

    public IReadOnlyList<Note>? Notes { get; set; }

    public sealed record Note(string Text);
}

public sealed class Wallet
{
    public int Total { get; private set; }

    public void Pay(int amount) => Total += amount;
}

public sealed class Basket
{
    private readonly List<string> items = [];

    public IReadOnlyList<string> Items => items;

    public void Add(string item) => items.Add(item);
}

public sealed class Meter
{
    private int reading;

    public int Reading => reading;

    public void Advance() => reading++;
}

public struct Opaque
{
    private int number;

    public static Opaque Of(int number) => new() { number = number };

    public readonly int Reveal() => number;
}

public sealed class Temperature(int degrees)
{
    public int Celsius { get; } = degrees;
}

public sealed class Catalog
{
    private Dictionary<string, int>? positions;

    public List<string> Names { get; set; } = [];

    public int Find(string name) => (positions ??= Names.ToDictionary(static one => one, Names.IndexOf))[name];
}

public sealed class Patch
{
    private bool hasPhone;

    public bool HasPhone => hasPhone;

    public string? Phone
    {
        get;
        set
        {
            field = value;
            hasPhone = true;
        }
    }
}

[DataContract]
public sealed class Contracted
{
    [DataMember] private int count;

    public int Scratch { get; set; }

    public void Raise() => count++;

    public int Current() => count;
}

public sealed class AddressBook() : KeyedCollection<string, Address>(StringComparer.OrdinalIgnoreCase)
{
    protected override string GetKeyForItem(Address item) => item.City;
}

public sealed class League
{
    public League(List<Player> players)
    {
        Players = players;
        var ranks = players.ConvertAll(static player => player.Rank);
        players.ForEach(player => player.Join(ranks));
    }

    public List<Player> Players { get; }
}

public sealed class Player
{
    private List<int> allRanks = [];

    public int Rank { get; set; }

    public void Join(List<int> ranks) => allRanks = ranks;

    public int CountRivals() => allRanks.Count - 1;
}

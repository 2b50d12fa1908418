using System.Security.Cryptography;
using System.Text;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Fingerprints;

namespace MultiDc.Simulation.Indexes;

/// <summary>
/// A version of the application that has the index. All declare the same name and version, but turn stored bytes into other values. Apart
/// from the fingerprint, it spells the index's keys itself, so that checks are independent.
/// </summary>
internal sealed class Edition
{
    public const string AllPrefix = "shop/index/by-customer.1";

    private readonly string name;
    private readonly Func<Order, string?> select;

    private Edition(string name, Func<ReadOnlyMemory<byte>, Order> parse, Func<Order, string?> select)
    {
        this.name = name;
        this.select = select;
        Parse = parse;
        var fingerprint = IndexFingerprint.Of(new([typeof(Order).Assembly], []), typeof(Order), select, parse).Value;
        Prefix = $"{AllPrefix}.{fingerprint}/";
        Index = new(
            new(new("shop"), IndexIds.OfCopy("by-customer.1", fingerprint)),
            new(new("shop"), GrainType.Create(StoredGrain.Type), "state", parse) { HasSiblings = name != "First" },
            state => IndexValue.Of(select((Order)state)));
    }

    // Not cached, because one process activates the planted bugs in turn, and some of them change the fingerprint.
    public static Edition First => new("First", Order.Parse, static order => order.Customer);

    public static Edition OtherSelector => new("OtherSelector", Order.Parse, static order => order.Customer?.Replace('a', 'b'));

    public static Edition OtherInitialValue => new("OtherInitialValue", ParseWithInitialValue, static order => order.Customer);

    public Func<ReadOnlyMemory<byte>, Order> Parse { get; }

    public IndexDefinition Index { get; }

    public string Prefix { get; }

    /// <summary>A stored order as this version sees it.</summary>
    public Order? Read(Order? stored) => stored is null ? null : Parse(Encoding.UTF8.GetBytes(stored.ToString()));

    public string? ValueOf(Order? stored) => Read(stored) is { } order ? select(order) : null;

    public string MarkKey(StoredGrain grain) => $"{Prefix}m/{grain.Tag}";

    /// <summary>The entry of the grain's current state. Null if it has no value.</summary>
    public string? EntryKey(StoredGrain grain)
    {
        if (ValueOf(grain.Current.Order) is not { } value)
        {
            return null;
        }

        const int Ordered = StoredGrain.OrderedBytes;
        var bytes = Encoding.UTF8.GetBytes(value);
        var hash = bytes.Length > Ordered ? $"g{Convert.ToHexStringLower(SHA256.HashData(bytes))[..16]}" : "";
        return $"{Prefix}e/{Convert.ToHexStringLower(bytes, 0, Math.Min(bytes.Length, Ordered))}{hash}/{grain.Tag}";
    }

    public override string ToString() => name;

    private static Order ParseWithInitialValue(ReadOnlyMemory<byte> content)
    {
        var order = Order.Parse(content);
        order.Customer ??= "b";
        return order;
    }
}

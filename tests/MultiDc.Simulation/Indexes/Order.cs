using System.Globalization;
using System.Text;

namespace MultiDc.Simulation.Indexes;

/// <summary>The state of a grain. Like a real one, it can change while it is being written.</summary>
internal sealed class Order
{
    /// <summary>Each write has its own.</summary>
    public int Id { get; set; }

    /// <summary>The indexed value.</summary>
    public string? Customer { get; set; }

    /// <exception cref="FormatException">The content is not an order.</exception>
    public static Order Parse(ReadOnlyMemory<byte> content)
    {
        var fields = Encoding.UTF8.GetString(content.Span).Split('\n')[0].Split('|');
        return new() { Id = int.Parse(fields[0], CultureInfo.InvariantCulture), Customer = fields.ElementAtOrDefault(1) };
    }

    /// <summary>Most orders have enough lines for a patch, and share some of them with the orders before.</summary>
    public byte[] Serialize()
    {
        var lines = Enumerable.Range(Id / 4, Id % 8 == 0 ? 0 : 60).Select(static line => $"\nline {line} costs {line * 7_919 % 10_007}");
        return Encoding.UTF8.GetBytes(ToString() + string.Concat(lines));
    }

    public override string ToString() => Customer is null ? $"{Id}" : $"{Id}|{Customer}";
}

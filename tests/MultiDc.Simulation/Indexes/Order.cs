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
        var fields = Encoding.UTF8.GetString(content.Span).Split('|');
        return new() { Id = int.Parse(fields[0], CultureInfo.InvariantCulture), Customer = fields.ElementAtOrDefault(1) };
    }

    public byte[] Serialize() => Encoding.UTF8.GetBytes(ToString());

    public override string ToString() => Customer is null ? $"{Id}" : $"{Id}|{Customer}";
}

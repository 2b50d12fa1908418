using System.Data;
using System.Xml;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>Compares the values that .NET or Orleans converts as a whole. Their fields lead into the runtime.</summary>
internal static class ConvertedValues
{
    /// <summary>How much the copy differs, or null if it does not.</summary>
    public static Severity? Compare(TypeShape shape, object written, object read, JsonSerializerSettings settings)
    {
        if (written is IAddressable grain)
        {
            return read is IAddressable copy && grain.GetGrainId() == copy.GetGrainId() ? null : Severity.Loss;
        }

        if (shape.HasReliableEquality)
        {
            return written.Equals(read) ? null : Severity.Loss;
        }

        if (Describe(written, settings) is { } content && content == Describe(read, settings))
        {
            return null;
        }

        // An exception or a document can also differ in details such as the form of its stack trace or its white space.
        return shape.HasConverter ? Severity.Loss : Severity.Doubtful;
    }

    /// <summary>The content of a value as text, in the type's own format if it has one. Null if that fails.</summary>
    public static string? Describe(object value, JsonSerializerSettings settings) => (string?)Contracts.TryGet(() => value switch
    {
        XmlNode node => node.OuterXml,
        DataSet set => set.GetXmlSchema() + set.GetXml(),
        DataTable table => table.TableName + string.Join(',', table.Columns.Cast<DataColumn>().Select(static column => column.DataType))
            + JsonConvert.SerializeObject(value, settings),
        _ => JsonConvert.SerializeObject(value, settings),
    });
}

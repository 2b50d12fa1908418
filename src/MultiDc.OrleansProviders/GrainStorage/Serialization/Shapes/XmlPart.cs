using System.Runtime.CompilerServices;
using System.Xml;
using System.Xml.Linq;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Converts XML to nested arrays of strings. XML text would normalize line breaks, and cannot hold every character.</summary>
internal static class XmlPart
{
    public static object?[] Of(XObject part)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        object?[] content = part switch
        {
            XElement element => [element.Name.ToString(), .. element.Attributes().Select(Of), .. NodesOf(element)],
            XDocument { Declaration: var head } document => [head?.Version, head?.Encoding, head?.Standalone, .. NodesOf(document)],
            XAttribute attribute => [attribute.Name.ToString(), attribute.Value],
            XText text => [text.Value],
            XComment comment => [comment.Value],
            XProcessingInstruction instruction => [instruction.Target, instruction.Data],
            XDocumentType type => [type.Name, type.PublicId, type.SystemId, type.InternalSubset],
            _ => throw new NotSupportedException($"An XML node of the type {part.NodeType} is not supported."),
        };
        return [part.NodeType.ToString(), .. content];
    }

    public static XObject ToXml(object?[] part)
    {
        return Enum.Parse<XmlNodeType>(Text(0)) switch
        {
            XmlNodeType.Element => new XElement(Text(1), ChildrenFrom(2)),
            XmlNodeType.Document when part[1] is null => new XDocument(ChildrenFrom(4)),
            XmlNodeType.Document => new XDocument(new XDeclaration(Text(1), Text(2), Text(3)), ChildrenFrom(4)),
            XmlNodeType.Attribute => new XAttribute(Text(1), Text(2)),
            XmlNodeType.Text => new XText(Text(1)),
            XmlNodeType.CDATA => new XCData(Text(1)),
            XmlNodeType.Comment => new XComment(Text(1)),
            XmlNodeType.ProcessingInstruction => new XProcessingInstruction(Text(1), Text(2)),
            XmlNodeType.DocumentType => new XDocumentType(Text(1), Text(2), Text(3), Text(4)),
            var other => throw new FormatException($"An XML node of the type {other} is not supported."),
        };

        string Text(int index) => (string)part[index]!;

        IEnumerable<XObject> ChildrenFrom(int index) => part.Skip(index).Cast<object?[]>().Select(ToXml);
    }

    // An empty text distinguishes <a></a> from <a/>.
    private static IEnumerable<object?[]> NodesOf(XContainer container) =>
        container is XElement { IsEmpty: false, FirstNode: null } ? [Of(new XText(""))] : container.Nodes().Select(Of);
}

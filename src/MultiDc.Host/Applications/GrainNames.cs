using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Converts between the tags in an application's keys and the grain IDs that the console shows. Pure.</summary>
internal sealed partial class GrainNames(GrainKeyTypes types)
{
    /// <summary>The ID as the application writes it, or its stored form if it is shortened.</summary>
    public ShownBytes Show(string tag) =>
        ShownBytes.Of(ApplicationKeys.GrainOf(tag) is { } grain ? types.Format(grain) : Encoding.UTF8.GetBytes(tag[1..^1]));

    /// <summary>Null unless the class is unknown, and the ID that is shown would be another number if it had integer keys.</summary>
    public string? ShowAsInteger(string tag) => ApplicationKeys.GrainOf(tag) is { } grain && types.MayMislead(grain)
        ? ShownBytes.Of(GrainKeyTypes.Format(grain, GrainKeyType.Integer)).Text
        : null;

    /// <summary>The tags that a typed ID can mean. They include that of every grain for which <see cref="Show"/> returns it.</summary>
    /// <exception cref="DataProblemException">It is not an ID.</exception>
    public string[] Read(string id)
    {
        var grains = types.Read(id).Select(static one => one.Grain).Concat(ReadEscaped(id));
        var tags = grains.Select(ApplicationKeys.TagOf);
        if (ApplicationKeys.IsShortened(id) && StateKey.IsTag($"{{{id}}}"))
        {
            tags = tags.Append($"{{{id}}}");
        }

        return tags.Distinct().ToArray() is [_, ..] found
            ? found
            : throw DataProblemException.Invalid("a grain's ID has the form TYPE/KEY, such as cart/ann");
    }

    [GeneratedRegex(@"\\x([0-9A-F]{2})")]
    private static partial Regex EscapedByte();

    private IEnumerable<GrainId> ReadEscaped(string id)
    {
        // Latin-1 has one character for each byte.
        var bytes = Encoding.Latin1.GetBytes(EscapedByte().Replace(
            Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(id)),
            static match => $"{(char)byte.Parse(match.Groups[1].ValueSpan, NumberStyles.HexNumber, CultureInfo.InvariantCulture)}"));
        if (Utf8.IsValid(bytes))
        {
            return types.Read(Encoding.UTF8.GetString(bytes)).Select(static one => one.Grain);
        }

        var slash = Array.IndexOf(bytes, (byte)'/');
        return slash > 0 ? [new GrainId(new GrainType(bytes[..slash]), new IdSpan(bytes[(slash + 1)..]))] : [];
    }
}

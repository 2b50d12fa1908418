using System.Globalization;
using MultiDc.OrleansProviders.Queries.Fingerprints;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>
/// An application declares an index as <c>NAME.VERSION</c>. It is stored once for each fingerprint, as a <i>copy</i> with the ID
/// <c>NAME.VERSION.FINGERPRINT</c>. The copy of a 0.6.0 silo has no fingerprint. This is a stored format.
/// </summary>
internal static class IndexIds
{
    public static string OfCopy(string declared, string fingerprint) => $"{declared}.{fingerprint}";

    /// <summary>The name and the version in an ID.</summary>
    public static string DeclaredOf(string id) => string.Join('.', id.Split('.').Take(2));

    /// <summary>True for an ID exactly as it appears in keys.</summary>
    public static bool IsId(string id) => id.Split('.') switch
    {
        [var name, var version] => IsDeclared(name, version),
        [var name, var version, { Length: IndexFingerprint.Length } copy] =>
            IsDeclared(name, version) && copy.All(char.IsAsciiHexDigitLower),
        _ => false,
    };

    private static bool IsDeclared(string name, string text) => IndexKeys.IsName(name)
        && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version)
        && IndexKeys.IdOf(name, version) == $"{name}.{text}";
}

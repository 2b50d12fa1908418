using System.Globalization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>An unknown member of the binary format.</summary>
internal sealed record BinaryMember(StoredSource Source, WireField Field) : UnknownMember(Source, NameOf(Field))
{
    // Two objects or references are not compared, and so count as different.
    public override string Fingerprint =>
        $"{Name}:{(Field.Payload.IsEmpty || Field.Target is not null ? KeyOf(Field) : Convert.ToHexString(Field.Payload.Span))}";

    public static string NameOf(WireField field) => FormattableString.Invariant($"[Id({field.Id})]");

    /// <summary>Its key in <see cref="StoredSource.Objects"/>.</summary>
    public static string KeyOf(WireField field) => "#" + field.Number.ToString(CultureInfo.InvariantCulture);
}

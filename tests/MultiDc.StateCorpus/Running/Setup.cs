using System.Text.Json.Serialization;

namespace MultiDc.StateCorpus.Running;

[JsonConverter(typeof(JsonStringEnumConverter))]
internal enum SiloTypes { Default, AddJsonSerializer, AllowAllTypes }

[JsonConverter(typeof(JsonStringEnumConverter))]
internal enum StoredAs { Json, Binary, Value }

/// <summary>How an application configures Orleans' serializer, and how it stores its objects.</summary>
internal sealed record Setup(StoredAs Format, SiloTypes Types)
{
    public static IReadOnlyList<Setup> All { get; } =
    [
        .. Enum.GetValues<SiloTypes>().Select(static types => new Setup(StoredAs.Json, types)),
        .. Enum.GetValues<SiloTypes>().Select(static types => new Setup(StoredAs.Binary, types)),
        new(StoredAs.Value, SiloTypes.Default),
    ];

    [JsonIgnore]
    public string Name => $"{Format}-{Types}";

    public bool CanRead(Setup writer) => Types == writer.Types && (Format == StoredAs.Value) == (writer.Format == StoredAs.Value);
}

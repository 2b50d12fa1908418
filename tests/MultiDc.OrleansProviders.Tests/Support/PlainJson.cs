using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>JSON without the names of types, so that tests know the bytes.</summary>
internal sealed class PlainJson : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => BinaryData.FromObjectAsJson(input);

    public T? Deserialize<T>(BinaryData input) => input.ToObjectFromJson<T>();
}

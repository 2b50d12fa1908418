namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>A value has no exact form. The message continues a sentence that begins with the value's path.</summary>
internal sealed class UnstorableValueException(string message) : Exception(message)
{
    public const string Remedy = "Give it a simpler type or a JsonConverter, or mark it with [Newtonsoft.Json.JsonIgnore].";

    public static UnstorableValueException Of(Type type) =>
        new($"has the type {TypeNames.Short(type)}, which cannot be restored. {Remedy}");

    public static UnstorableValueException NotPermitted(Type type) => new(
        $"has the type {TypeNames.Short(type)}, which the state does not declare. "
        + "Mark that type with [GenerateSerializer] and its members with [Id], or permit it with TypeManifestOptions.AddAllowedType.");
}

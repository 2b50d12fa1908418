using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Stores the <see cref="InitialFields"/> in ordinary JSON, as the first members of their object.</summary>
internal static class InitialMembers
{
    /// <summary>Returns the members that it has added.</summary>
    public static JsonProperty[] AddTo(JsonObjectContract contract, TypeShapes shapes)
    {
        var shape = shapes.Of(contract.UnderlyingType);
        var added = Array.ConvertAll(shape.InitializedMembers, member => new JsonProperty
        {
            PropertyName = MemberNames.InitialMark + member.Storage!.PropertyName,
            PropertyType = member.Type,
            DeclaringType = member.Owner,
            UnderlyingName = member.Name,
            ValueProvider = new Field(shapes, member),
            ShouldSerialize = owner => JsonCall.Current.InitialFields.MustStore(shape, member, owner) && RequireFlat(shapes, member, owner),
            ObjectCreationHandling = ObjectCreationHandling.Replace,
            IsReference = false,
            Required = Required.Default,
            Readable = true,
            Writable = true,
        });
        foreach (var (index, property) in added.Index())
        {
            contract.Properties.Insert(index, property);
        }

        return added;
    }

    // JSON defines a shared object where it first occurs, and readers that skip this member would miss it.
    private static bool RequireFlat(TypeShapes shapes, StateMember member, object owner)
    {
        var value = member.Get(owner);
        var isFlat = IsScalar(value)
            || shapes.Of(value!.GetType()).Collection?.Enumerate(value).All(static one => IsScalar(one.Key) && IsScalar(one.Value)) == true;
        return isFlat ? true : throw new JsonSerializationException("Only an exact copy can store this field.");
    }

    private static bool IsScalar(object? value) => value is null || Scalars.Includes(value.GetType());

    private sealed class Field(TypeShapes shapes, StateMember member) : IValueProvider
    {
        public object? GetValue(object target) => member.Get(target);

        public void SetValue(object target, object? value) =>
            JsonCall.Current.HasRestoredField |= InitialFields.Restore(shapes, member, target, value);
    }
}

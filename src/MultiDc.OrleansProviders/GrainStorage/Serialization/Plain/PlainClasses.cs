using System.Reflection;
using System.Reflection.Emit;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.Queries.Fingerprints;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;

/// <summary>
/// A plain class has only public fields and auto-properties, all of which JSON restores, and does not customize its JSON in any way.
/// </summary>
internal static class PlainClasses
{
    private static readonly Type[] CollectionTypes = [typeof(List<>), typeof(HashSet<>), typeof(Dictionary<,>)];

    public static bool IsCollection(Type type) => type.IsGenericType && CollectionTypes.Contains(type.GetGenericTypeDefinition());

    /// <summary>It does not look at the types of the members.</summary>
    public static bool Includes(TypeShape shape)
    {
        if (shape is not { Kind: ShapeKind.Object, Conversion: Conversion.None, IsPlatform: false, InitializedMembers: [] }
            || shape.Type is not { IsClass: true, IsAbstract: false, IsAutoLayout: true }
            || shape.Contract is not JsonObjectContract contract || !HasNoOptions(contract))
        {
            return false;
        }

        // A read matches names without regard to case.
        var fields = new Dictionary<string, FieldInfo>(StringComparer.OrdinalIgnoreCase);
        foreach (var member in shape.Members)
        {
            if (FieldOf(member) is not { } field || !fields.TryAdd(member.Name, field))
            {
                return false;
            }
        }

        return fields.Count == contract.Properties.Count && fields.Count == ObjectFields.MembersOf(shape.Type).OfType<FieldInfo>().Count()
            && PlainConstructors.RestoresOnly(contract, fields);
    }

    /// <summary>The instructions of a method, without those that only serve a debugger.</summary>
    public static Instruction[] CodeOf(MethodBase method) => [.. Instruction.ListOf(method).Where(static one => one.Code != OpCodes.Nop)];

    private static bool HasNoOptions(JsonObjectContract contract) => contract is
    {
        MemberSerialization: MemberSerialization.OptOut, InternalConverter: null, IsReference: null, OverrideCreator: null,
        ExtensionDataGetter: null, ExtensionDataSetter: null, MissingMemberHandling: null,
        ItemConverter: null, ItemIsReference: null, ItemNullValueHandling: null, ItemReferenceLoopHandling: null, ItemRequired: null,
        ItemTypeNameHandling: null,
        OnSerializingCallbacks: [], OnSerializedCallbacks: [], OnDeserializingCallbacks: [], OnDeserializedCallbacks: [],
        OnErrorCallbacks: [],
    }
    && contract.Properties.Concat(contract.CreatorParameters).All(HasNoOptions);

    private static bool HasNoOptions(JsonProperty property) => property is
    {
        Ignored: false, HasMemberAttribute: false, IsRequiredSpecified: false, Converter: null, DefaultValue: null,
        ShouldSerialize: null, GetIsSpecified: null, SetIsSpecified: null,
    };

    // Null unless a write gets exactly this field, and a read sets it.
    private static FieldInfo? FieldOf(StateMember member)
    {
        if (member.Property is not { } json || json.PropertyName != member.Name || member.Name.StartsWith('$')
            || !(json.Writable || member.IsArgument))
        {
            return null;
        }

        return member.Owner.GetMember(member.Name, ObjectFields.Declared) switch
        {
            [FieldInfo field] => field,
            [PropertyInfo property] => FieldOf(property),
            _ => null,
        };
    }

    // Tools that rewrite assemblies add code to auto-properties, so an attribute proves nothing.
    private static FieldInfo? FieldOf(PropertyInfo property)
    {
        if (property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", ObjectFields.Declared) is not { } field
            || property.GetAccessors(nonPublic: true).Any(static one => one is { IsVirtual: true, IsFinal: false }))
        {
            return null;
        }

        var isAutomatic = Is(property.GetMethod!, OpCodes.Ldarg_0, OpCodes.Ldfld, OpCodes.Ret)
            && (property.SetMethod is null || Is(property.SetMethod, OpCodes.Ldarg_0, OpCodes.Ldarg_1, OpCodes.Stfld, OpCodes.Ret));
        return isAutomatic ? field : null;

        bool Is(MethodInfo accessor, params OpCode[] expected)
        {
            var code = CodeOf(accessor);
            return code.Select(static one => one.Code).SequenceEqual(expected)
                && code[^2].Member?.HasSameMetadataDefinitionAs(field) == true;
        }
    }
}

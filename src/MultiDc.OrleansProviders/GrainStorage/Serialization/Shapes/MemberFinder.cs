using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Gives each field of a type a role. Only a declaration leaves a field out, so the check also sees what JSON cannot.</summary>
internal sealed class MemberFinder
{
    private readonly Type type;
    private readonly ShapeKind kind;
    private readonly Predicate<Type> isResource;
    private readonly JsonObjectContract? contract;
    private readonly MemberInfo[] declared;
    private readonly PropertyInfo[] getters;
    private readonly HashSet<MemberInfo> covered = [];
    private readonly HashSet<string> storageNames = [];

    public MemberFinder(Type type, ShapeKind kind, Predicate<Type> isResource)
    {
        this.isResource = isResource;
        this.type = type;
        this.kind = kind;
        contract = kind == ShapeKind.Object ? Contracts.Of(type) as JsonObjectContract : null;
        declared = [.. ObjectFields.MembersOf(type).Where(one => kind == ShapeKind.Object || !Platform.Owns(one.DeclaringType!))];
        getters = [.. declared.OfType<PropertyInfo>().Where(static one => one.CanRead && one.GetIndexParameters().Length == 0)];
        foreach (var property in contract?.Properties.Where(static one => one is { Ignored: false, Readable: true }) ?? [])
        {
            AddVisible(property);
        }

        var hasOnlyFields = kind == ShapeKind.Object && Members.Count == 0;
        foreach (var getter in getters.Where(one => !covered.Contains(one) && HiddenMembers.IsState(one)))
        {
            AddMarkedProperty(getter);
        }

        foreach (var field in declared.OfType<FieldInfo>().Where(one => !covered.Contains(one)))
        {
            AddField(field, hasOnlyFields);
        }
    }

    public List<StateMember> Members { get; } = [];

    public List<FieldInfo> UnstoredFields { get; } = [];

    private static FieldInfo? FieldOf(MemberInfo member)
    {
        if (member is PropertyInfo property && property.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true)
        {
            return member.DeclaringType!.GetField($"<{member.Name}>k__BackingField", ObjectFields.Declared);
        }

        return member as FieldInfo;
    }

    private static bool MayBeSet(FieldInfo field)
    {
        var owner = field.DeclaringType!;
        if (!Platform.Owns(owner) || field.IsPublic || field.IsDefined(typeof(IdAttribute)))
        {
            return true;
        }

        // Other private fields of .NET may hold native addresses, or indexes that unsafe code trusts.
        if (owner == typeof(Exception))
        {
            return field.FieldType == typeof(string) || field.FieldType == typeof(Exception);
        }

        return owner.IsValueType && Array.TrueForAll(owner.GetFields(ObjectFields.Declared), one =>
            (one.FieldType.IsValueType && one.FieldType != typeof(nint)) || owner.GenericTypeArguments.Contains(one.FieldType));
    }

    // The private fields of .NET and Orleans are their own business if they have marked the ones that matter.
    private bool IsUnmarkedInPlatform(FieldInfo field) =>
        Platform.Owns(field.DeclaringType!)
        && ((kind == ShapeKind.Object && type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false))
            || Array.Exists(declared, one => one.DeclaringType == field.DeclaringType && one.IsDefined(typeof(IdAttribute))));

    private void AddVisible(JsonProperty property)
    {
        var member = Array.Find(declared, one => one.Name == property.UnderlyingName && one.DeclaringType == property.DeclaringType);
        if (member is null || property.PropertyType!.IsByRefLike)
        {
            return;
        }

        var field = FieldOf(member);
        var isArgument = Contracts.NeedsArguments(contract!) && Contracts.ParameterFor(contract!, property) is not null;
        if (RoleOfVisible(property, member, field, isArgument) is not { } role)
        {
            return;
        }

        MemberInfo? storage = field;
        if (member is PropertyInfo { CanWrite: true } && !property.Writable)
        {
            storage ??= member;
        }

        if (role != MemberRole.Filled)
        {
            covered.UnionWith([member, field ?? member]);
        }

        Members.Add(new(member.Name, property.PropertyType, member.DeclaringType!, role, property.ValueProvider!)
        {
            Property = property,
            Storage = role == MemberRole.Filled ? null : StorageOf(storage, property.PropertyType),
            IsArgument = isArgument,
            IsComputed = field is null,
            IsPresent = PresenceOf(property, role),
        });
    }

    private MemberRole? RoleOfVisible(JsonProperty property, MemberInfo member, FieldInfo? field, bool isArgument)
    {
        if (property.Writable || isArgument || member.IsDefined(typeof(IdAttribute)) || field?.IsDefined(typeof(IdAttribute)) == true)
        {
            return MemberRole.Data;
        }

        if (field is not null && !IsUnmarkedInPlatform(field) && !IsLeftOut(field) && !isResource(field.FieldType))
        {
            return MemberRole.Exposed;
        }

        var mayBeFilled = property.PropertyType is { IsValueType: false, IsArray: false } && property.PropertyType != typeof(string);
        return mayBeFilled && !Platform.IsDotNet(member.DeclaringType!) ? MemberRole.Filled : null;
    }

    private static Predicate<object>? PresenceOf(JsonProperty property, MemberRole role)
    {
        var isWanted = property.ShouldSerialize ?? property.GetIsSpecified;
        if (role != MemberRole.Filled)
        {
            return isWanted;
        }

        return owner => isWanted?.Invoke(owner) != false
            && Contracts.TryGet(() => property.ValueProvider!.GetValue(owner)) is { } value
            && (ObjectFields.Holds(owner, value) || (value is IEnumerable && value == property.ValueProvider!.GetValue(owner)))
            && (value is not IEnumerable || Collections.IsMutable(value));
    }

    private void AddMarkedProperty(PropertyInfo property)
    {
        MemberInfo? storage = FieldOf(property);
        if (storage is not null || property.CanWrite)
        {
            storage ??= property;
            covered.Add(storage);
            var getter = new ReflectionValueProvider(storage);
            Members.Add(new(property.Name, property.PropertyType, property.DeclaringType!, MemberRole.Data, getter)
            {
                Storage = StorageOf(storage, property.PropertyType),
            });
        }
    }

    private void AddField(FieldInfo field, bool hasOnlyFields)
    {
        if (RoleOfField(field, hasOnlyFields) is not { } role)
        {
            UnstoredFields.Add(field);
            return;
        }

        Members.Add(new(MemberNames.InSource(field.Name), field.FieldType, field.DeclaringType!, role, new ReflectionValueProvider(field))
        {
            Storage = StorageOf(field, field.FieldType),
            MayCacheHashCode = role != MemberRole.Data && MayCacheHashCode(field),
        });
    }

    private MemberRole? RoleOfField(FieldInfo field, bool hasOnlyFields)
    {
        if (IsLeftOut(field))
        {
            return null;
        }

        var owner = field.DeclaringType!;
        if (field.IsDefined(typeof(IdAttribute)) || IsExtensionData(field))
        {
            return Platform.IsOrleans(owner) ? MemberRole.Private : MemberRole.Data;
        }

        if (contract?.MemberSerialization == MemberSerialization.OptIn || IsUnmarkedInPlatform(field))
        {
            return null;
        }

        var isPlainValue = Scalars.Includes(Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType) && !field.FieldType.IsArray;
        if (kind == ShapeKind.Collection && TypeShape.DefinesEquality(type) && !isPlainValue && !field.Name.StartsWith('<')
            && !field.IsPublic)
        {
            // Such a collection is defined by its items. Its objects hold their layout, such as the balance of a tree.
            return null;
        }

        // A class of .NET keeps its content in collections, as an identity does with its claims.
        var isContent = Platform.IsDotNet(owner) && field.FieldType.IsGenericType && field.FieldType.IsAssignableTo(typeof(IEnumerable));
        var isShown = field.IsPublic || PropertiesOf(field).Any(static one => one.GetMethod!.IsPublic);
        return hasOnlyFields || isContent || (isShown && MayBeSet(field)) ? MemberRole.Exposed : MemberRole.Private;
    }

    private IEnumerable<PropertyInfo> PropertiesOf(FieldInfo field) => getters.Where(one => MemberNames.IsBehind(field.Name, one.Name));

    // The application has said that the field is not stored, or decides how its property is stored.
    private bool IsLeftOut(FieldInfo field)
    {
        if (HiddenMembers.IsIgnored(field) || HiddenMembers.IsBehindIgnoredProperty(field)
            || Array.Exists(declared, one => one is EventInfo && one.Name == field.Name))
        {
            return true;
        }

        return !field.IsDefined(typeof(IdAttribute)) && PropertiesOf(field).Any(IsControlled);
    }

    private bool IsControlled(PropertyInfo property) => Members.Exists(one => one.Name == property.Name
        && (one.IsConverted || (one.Property?.ShouldSerialize ?? one.Property?.GetIsSpecified) is not null));

    private bool MayCacheHashCode(FieldInfo field) =>
        (Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType) == typeof(int)
        && field.Name.Contains("hash", StringComparison.OrdinalIgnoreCase)
        && Array.Exists(declared, one => one.Name == nameof(GetHashCode) && one.DeclaringType == field.DeclaringType
            && !one.IsDefined(typeof(CompilerGeneratedAttribute)));

    private bool IsExtensionData(FieldInfo field) =>
        field.IsDefined(typeof(JsonExtensionDataAttribute))
        || PropertiesOf(field).Any(static one => one.IsDefined(typeof(JsonExtensionDataAttribute)));

    private JsonProperty? StorageOf(MemberInfo? member, Type memberType)
    {
        if (member is null || (member is FieldInfo field && !MayBeSet(field)))
        {
            return null;
        }

        // A base class can have a private field of the same name.
        var name = MemberNames.InSource(member.Name);
        return new()
        {
            PropertyName = storageNames.Add(name) ? name : $"{member.DeclaringType!.Name}.{member.Name}",
            PropertyType = memberType,
            ValueProvider = new ReflectionValueProvider(member),
            Readable = true,
            Writable = true,
        };
    }
}

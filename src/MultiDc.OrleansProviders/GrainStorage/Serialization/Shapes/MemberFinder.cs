using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Gives each field of a type a role. A field is left out only for a reason, so the check also sees what JSON cannot.</summary>
internal sealed class MemberFinder
{
    private readonly Type type;
    private readonly ShapeKind kind;
    private readonly Predicate<Type> isResource;
    private readonly JsonObjectContract? contract;
    private readonly MemberInfo[] declared;
    private readonly Getter[] getters;
    private readonly HashSet<MemberInfo> covered = [];
    private readonly HashSet<string> storageNames = [];

    public MemberFinder(Type type, ShapeKind kind, Predicate<Type> isResource)
    {
        this.isResource = isResource;
        this.type = type;
        this.kind = kind;
        contract = kind == ShapeKind.Object ? Contracts.Of(type) as JsonObjectContract : null;
        declared = [.. ObjectFields.MembersOf(type).Where(one => kind == ShapeKind.Object || !Platform.Owns(one.DeclaringType!))];
        getters =
        [
            .. declared.OfType<PropertyInfo>().Where(static one => one.CanRead && one.GetIndexParameters().Length == 0)
                .Select(static one => new Getter(one, FieldUse.Of(one.GetMethod))),
        ];

        foreach (var property in contract?.Properties.Where(static one => one is { Ignored: false, Readable: true }) ?? [])
        {
            AddVisible(property);
        }

        var hasOnlyFields = kind == ShapeKind.Object && Members.Count == 0;
        foreach (var getter in getters.Where(one => !covered.Contains(one.Property) && HiddenMembers.IsState(one.Property)))
        {
            AddMarkedProperty(getter.Property);
        }

        foreach (var field in declared.OfType<FieldInfo>().Where(one => !covered.Contains(one)))
        {
            AddField(field, hasOnlyFields);
        }
    }

    public List<StateMember> Members { get; } = [];

    public List<FieldInfo> UnstoredFields { get; } = [];

    /// <summary>Public getters that assign a compared field on first use.</summary>
    public HashSet<PropertyInfo> LazyGetters { get; } = [];

    // Orleans stores no unmarked field of such a class, not even those of a base class such as an aggregate root with pending events.
    private bool IsSerializedByOrleans => kind == ShapeKind.Object && type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

    private static string NameOf(MemberInfo member) => member.Name.StartsWith('<') ? member.Name.Split('<', '>')[1] : member.Name;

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

    private bool MarksMembers(Type owner) =>
        contract?.MemberSerialization == MemberSerialization.OptIn
        || Array.Exists(declared, one => one.DeclaringType == owner && one.IsDefined(typeof(IdAttribute)));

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

        if (member is PropertyInfo constant && FieldUse.IsConstant(constant))
        {
            // Its field is still compared, in case the constructor assigns it only under a condition.
            return null;
        }

        if (field is not null && !MarksMembers(member.DeclaringType!) && !IsLeftOut(field) && !isResource(field.FieldType))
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
        var lazy = Array.Find(getters, one => one.IsPublic && !HiddenMembers.IsIgnored(one.Property) && one.Use.Writes(field));
        var role = RoleOfField(field, hasOnlyFields, isLazy: lazy is not null);
        if (role is null or MemberRole.Unmarked)
        {
            UnstoredFields.Add(field);
        }

        if (role is null)
        {
            return;
        }

        if (lazy is not null)
        {
            LazyGetters.Add(lazy.Property);
        }

        Members.Add(new(NameOf(field), field.FieldType, field.DeclaringType!, role.Value, new ReflectionValueProvider(field))
        {
            Storage = role == MemberRole.Unmarked ? null : StorageOf(field, field.FieldType),
        });
    }

    private MemberRole? RoleOfField(FieldInfo field, bool hasOnlyFields, bool isLazy)
    {
        if (IsLeftOut(field) || IsRebuilt(field))
        {
            return null;
        }

        var owner = field.DeclaringType!;
        if (field.IsDefined(typeof(IdAttribute)) || IsExtensionData(field))
        {
            return Platform.IsOrleans(owner) ? MemberRole.Private : MemberRole.Data;
        }

        if (MarksMembers(owner) || (!hasOnlyFields && IsSerializedByOrleans))
        {
            var isVisible = field.IsPublic || Array.Exists(getters, one => one.IsPublic && one.Use.Reads(field));
            var isOptIn = contract?.MemberSerialization == MemberSerialization.OptIn;
            return isVisible && !isLazy && !isOptIn && !Platform.Owns(owner) ? MemberRole.Unmarked : null;
        }

        var isShown = field.IsPublic || Array.Exists(getters, one => one.IsPublic && one.Shows(field));
        if (kind == ShapeKind.Collection && TypeShape.DefinesEquality(type) && !field.Name.StartsWith('<') && !field.IsPublic)
        {
            // Such a collection is defined by its items. Its fields hold their layout, such as the balance of a tree.
            return null;
        }

        // A class of .NET keeps its content in collections, as an identity does with its claims.
        var isContent = Platform.IsDotNet(owner) && field.FieldType.IsGenericType && field.FieldType.IsAssignableTo(typeof(IEnumerable));

        // A field with an interface may hold a strategy that the grain assigns when it activates.
        var mayBeStrategy = field.FieldType.IsInterface && !field.FieldType.IsAssignableTo(typeof(IEnumerable));
        if (!isLazy && (hasOnlyFields || isContent || (isShown && MayBeSet(field) && !mayBeStrategy)))
        {
            return MemberRole.Exposed;
        }

        return IsGuard(field) ? MemberRole.Unmarked : MemberRole.Private;
    }

    // As in "if (!isSubscribed) { ...; isSubscribed = true; }", which must run again after each activation. A number
    // counts too if it tracks an ignored field, such as the items that are already in an index.
    private bool IsGuard(FieldInfo field)
    {
        if (!field.FieldType.IsPrimitive || kind != ShapeKind.Object || type.IsValueType)
        {
            return false;
        }

        FieldUse[] readers = [.. declared.OfType<MethodInfo>().Select(FieldUse.Of).Where(use => use.Reads(field))];
        return readers.Length > 0
            && Array.TrueForAll(readers, use => use.Writes(field) && (field.FieldType == typeof(bool) || UsesIgnoredField(use)));
    }

    private bool UsesIgnoredField(FieldUse use) =>
        declared.OfType<FieldInfo>().Any(one => use.Reads(one) && one.FieldType.IsAssignableTo(typeof(IEnumerable)) && IsLeftOut(one));

    // The application has said that the field is not stored, or decides how its property is stored.
    private bool IsLeftOut(FieldInfo field)
    {
        if (HiddenMembers.IsIgnored(field) || HiddenMembers.IsBehindIgnoredProperty(field)
            || Array.Exists(declared, one => one is EventInfo && one.Name == field.Name))
        {
            return true;
        }

        return !field.IsDefined(typeof(IdAttribute)) && Array.Exists(getters, one => IsControlled(one.Property) && IsBehind(field, one));
    }

    // A property that is merely computed from a field, such as a filtered list, says nothing about it if another one shows the field.
    private bool IsBehind(FieldInfo field, Getter getter)
    {
        if (FieldUse.Of(getter.Property.SetMethod).Writes(field) && field.FieldType == getter.Property.PropertyType)
        {
            return true;
        }

        if (!getter.Shows(field) || !(getter.Use.ReadsOneField || getter.Use.Writes(field)))
        {
            return false;
        }

        return getter.Use.IsPlainRead || !Array.Exists(getters, one => one.IsPublic && one.Shows(field) && !IsControlled(one.Property));
    }

    private bool IsControlled(PropertyInfo property) =>
        HiddenMembers.IsIgnored(property)
        || Members.Exists(one => one.Name == property.Name
            && (one.IsConverted || (one.Property?.ShouldSerialize ?? one.Property?.GetIsSpecified) is not null));

    // A cached hash code is wrong in another process, and a callback that overwrites a field does so on purpose.
    private bool IsRebuilt(FieldInfo field)
    {
        foreach (var method in declared.OfType<MethodInfo>())
        {
            if (method.Name == nameof(GetHashCode) && IsHashCode(field, FieldUse.Of(method)))
            {
                return true;
            }

            if (method.IsDefined(typeof(OnDeserializedAttribute)) && !field.IsDefined(typeof(IdAttribute))
                && FieldUse.Of(method) is var use && use.Writes(field) && !use.Reads(field))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsHashCode(FieldInfo field, FieldUse getHashCode) =>
        getHashCode.Writes(field)
        || (getHashCode.IsPlainRead && getHashCode.Reads(field) && field is { IsPrivate: true, IsInitOnly: true }
            && !field.IsDefined(typeof(IdAttribute)) && field.Name.Contains("hash", StringComparison.OrdinalIgnoreCase));

    private bool IsExtensionData(FieldInfo field) =>
        field.IsDefined(typeof(JsonExtensionDataAttribute))
        || Array.Exists(getters, one => one.Shows(field) && one.Property.IsDefined(typeof(JsonExtensionDataAttribute)));

    private JsonProperty? StorageOf(MemberInfo? member, Type memberType)
    {
        if (member is null || (member is FieldInfo field && !MayBeSet(field)))
        {
            return null;
        }

        // A base class can have a private field of the same name.
        var name = NameOf(member);
        return new()
        {
            PropertyName = storageNames.Add(name) ? name : $"{member.DeclaringType!.Name}.{member.Name}",
            PropertyType = memberType,
            ValueProvider = new ReflectionValueProvider(member),
            Readable = true,
            Writable = true,
        };
    }

    private sealed record Getter(PropertyInfo Property, FieldUse Use)
    {
        public bool IsPublic => Property.GetMethod!.IsPublic;

        /// <summary>True if the property returns the field's value, or a view or copy of its items.</summary>
        public bool Shows(FieldInfo field) =>
            Use.Reads(field)
            && (Property.PropertyType.IsAssignableFrom(Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType)
                || (IsSequence(Property.PropertyType) && IsSequence(field.FieldType)));

        private static bool IsSequence(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable));
    }
}

using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using static MultiDc.OrleansProviders.Queries.Fingerprints.ApplicationCode;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>What a serializer does with the relevant fields: their names, attributes, initial values, setters and callbacks.</summary>
internal sealed partial class SelectorSlice
{
    private readonly List<Type> types = [];
    private readonly HashSet<(Part Part, object Subject)> done = [];

    // The keys under which the relevant members may be stored.
    private readonly HashSet<string> storedKeys = [];

    private enum Part
    {
        Header,
        Whole,
        Overrides,
        AllCode,
        Property,
        Initializer,
        Namesake,
    }

    // The name of a file-local type, such as that of a generated Regex, begins in the same way.
    private static bool IsGenerated(Type type) => type.Name.StartsWith('<') && type.IsDefined(typeof(CompilerGeneratedAttribute), false);

    // These differ between compilers and generators, and no serializer reads them.
    private static bool IsForTools(CustomAttributeData attribute) => attribute.AttributeType == typeof(ObsoleteAttribute)
        || attribute.AttributeType.Namespace is "System.Runtime.CompilerServices" or "System.CodeDom.Compiler" or "System.Diagnostics"
            or "System.Diagnostics.CodeAnalysis";

    // Any text in an attribute may be a stored name.
    private static IEnumerable<string> KeysOf(MemberInfo member) => member.CustomAttributes.Where(static one => !IsForTools(one))
        .SelectMany(static one => one.ConstructorArguments.Concat(one.NamedArguments.Select(static named => named.TypedValue)))
        .Select(static argument => argument.Value).OfType<string>()
        .Concat([member.Name, member.Name.StartsWith("m_", StringComparison.Ordinal) ? member.Name[2..] : member.Name])
        .Select(MemberNames.KeyOf);

    private static bool IsCallback(MethodInfo method) =>
        method.CustomAttributes.Any(static one => one.AttributeType.Name.StartsWith("OnDeserializ", StringComparison.Ordinal));

    private static bool IsCopyOfRecord(ConstructorInfo constructor) =>
        constructor.DeclaringType!.GetMethod("<Clone>$", Declared) is not null
        && constructor.GetParameters() is [var only] && DefinitionOf(only.ParameterType) == constructor.DeclaringType;

    private string NameOf(Type type)
    {
        usesTimeZone |= type == typeof(DateTime) || type == typeof(TimeZoneInfo);
        if (type.HasElementType)
        {
            return $"{NameOf(type.GetElementType()!)}[]";
        }

        if (type.IsGenericParameter)
        {
            return $"!{type.GenericParameterPosition}";
        }

        if (type.IsConstructedGenericType)
        {
            var arguments = type.IsSubclassOf(typeof(Delegate))
                ? string.Join(',', type.GenericTypeArguments.Select(NameOf))
                : NamesOfArguments(type.GenericTypeArguments);
            return $"{NameOf(type.GetGenericTypeDefinition())}<{arguments}>";
        }

        if (TryNumber(type))
        {
            types.Add(type);
        }

        return code.Has(type) ? $"#{numbers[type]}" : type.FullName ?? type.Name;
    }

    // A state names the types of its objects and enums, so two of the same shape are not interchangeable.
    private string StoredNameOf(Type type)
    {
        if (type.HasElementType)
        {
            return StoredNameOf(type.GetElementType()!);
        }

        var name = code.Has(type) && !IsGenerated(type) ? $"[{DefinitionOf(type).FullName}, {type.Assembly.GetName().Name}]" : "";
        return name + string.Concat(type.GenericTypeArguments.Select(StoredNameOf));
    }

    // Generic code may compare, print or serialize its arguments.
    private string NamesOfArguments(Type[] arguments)
    {
        Array.ForEach(arguments, AddWhole);
        return string.Join(',', arguments.Select(NameOf));
    }

    private void AddWhole(Type type)
    {
        NameOf(type);
        if (type.HasElementType)
        {
            AddWhole(type.GetElementType()!);
        }
        else if (code.Has(type))
        {
            done.Add((Part.Whole, DefinitionOf(type)));
        }
    }

    private void DescribeField(FieldInfo field)
    {
        var owner = field.DeclaringType!;
        if (field.IsStatic)
        {
            // The name of the data of an array initializer is its hash. The compiler's other static fields cache lambdas.
            lines.Add(field.Attributes.HasFlag(FieldAttributes.HasFieldRVA) ? field.Name : "static");
            if (!IsGenerated(owner))
            {
                statics.Enqueue(field);
            }

            return;
        }

        storedKeys.UnionWith(IsGenerated(owner) ? [] : KeysOf(field));
        var name = IsGenerated(owner) ? "" : $"{field.Name} {field.Attributes} {TextOf(field.GetCustomAttributesData())}";
        lines.Add($"{NameOf(owner)} {NameOf(field.FieldType)} {name}");
    }

    private void DescribeTypes()
    {
        foreach (var type in types.ToArray())
        {
            if (done.Add((Part.Header, type)))
            {
                DescribeHeader(type);
            }

            if (code.Has(type) && !type.IsEnum)
            {
                DescribeMembers(type);
            }
        }
    }

    private void DescribeHeader(Type type)
    {
        foreach (var serializer in code.SerializersOf(type))
        {
            lines.Add(NameOfCode(serializer));
        }

        if (!code.Has(type))
        {
            return;
        }

        var parent = type.BaseType is null ? "" : NameOf(type.BaseType);
        var name = usesReflection || type.IsEnum ? StoredNameOf(type) : "";
        lines.Add($"#{numbers[type]} {name} {parent} {TextOf(type.GetCustomAttributesData())}");
        lines.AddRange([.. code.DerivedFrom(type).Select(derived => $"{derived.Name} {NameOf(derived)}")]);
        if (type.IsEnum)
        {
            foreach (var member in InOrder(type.GetFields(BindingFlags.Public | BindingFlags.Static)))
            {
                lines.Add($"{member.Name} {TextOf(member.GetRawConstantValue())} {TextOf(member.GetCustomAttributesData())}");
            }
        }

        // The platform calls a collection, a comparer, a converter or an iterator through its base class or interfaces.
        var extendsPlatform = !code.Has(type.BaseType) && type.BaseType is { } known
            && known != typeof(object) && known != typeof(ValueType);
        if (extendsPlatform || Array.Exists(type.GetInterfaces(), one => !code.Has(one) && DefinitionOf(one) != typeof(IEquatable<>)))
        {
            done.Add((Part.Overrides, type));
        }
    }

    // A converter or an attribute, of which the platform may call any method.
    private string NameOfCode(Type type)
    {
        for (var next = type; code.Has(next); next = next.BaseType!)
        {
            done.Add((Part.AllCode, DefinitionOf(next)));
        }

        return NameOf(type);
    }

    private void DescribeMembers(Type type)
    {
        var isWhole = done.Contains((Part.Whole, type));
        if (isWhole)
        {
            foreach (var field in InOrder(type.GetFields(Declared)).Where(static field => !field.IsStatic))
            {
                NameOf(field);
                AddWhole(field.FieldType);
            }

            foreach (var related in code.DerivedFrom(type).Append(type.BaseType).OfType<Type>())
            {
                AddWhole(related);
            }
        }

        foreach (var method in InOrder(type.GetMethods(Declared)).Where(method => !numbers.ContainsKey(method) && MayRun(method, isWhole)))
        {
            lines.Add($"#{numbers[type]} {(method.IsVirtual ? method.Name : "")} {NameOf(method)}");
        }

        foreach (var property in InOrder(type.GetProperties(Declared)).Where(one => IsRelevant(one) && done.Add((Part.Property, one))))
        {
            var accessors = string.Join(' ', property.GetAccessors(nonPublic: true).Select(one => $"{one.IsPublic} {NameOf(one)}"));
            lines.Add($"{property.Name} {NameOf(property.PropertyType)} {accessors} {TextOf(property.GetCustomAttributesData())}");
            storedKeys.UnionWith(KeysOf(property));
        }

        foreach (var member in InOrder(type.GetMembers(Declared)).Where(one => IsNamesake(one) && done.Add((Part.Namesake, one))))
        {
            var access = member is PropertyInfo view ? $"{view.SetMethod?.IsPublic}" : $"{((FieldInfo)member).Attributes}";
            lines.Add($"#{numbers[type]} {member.Name} {access} {TextOf(member.GetCustomAttributesData())}");
        }

        foreach (var constructor in InOrder(type.GetConstructors(Declared)).Where(static one => !one.IsStatic && !IsCopyOfRecord(one)))
        {
            DescribeConstructor(constructor);
        }
    }

    // Names match without case and underscores, so such a member can take the stored value of a relevant one, or mark it as ignored.
    private bool IsNamesake(MemberInfo member) => member is FieldInfo { IsStatic: false } or PropertyInfo
        && !IsGenerated(member.DeclaringType!)
        && (KeysOf(member).Any(storedKeys.Contains) || member.IsDefined(typeof(JsonExtensionDataAttribute)));

    private bool MayRun(MethodInfo method, bool isWhole)
    {
        var type = method.DeclaringType!;
        if (done.Contains((Part.AllCode, type)) || IsCallback(method))
        {
            return true;
        }

        if (method.IsVirtual)
        {
            return isWhole || done.Contains((Part.Overrides, type)) || virtualCalls.Contains(method.Name.Split('.')[^1]);
        }

        return isWhole && usesReflection && method.Name.StartsWith("get_", StringComparison.Ordinal);
    }

    // A serializer calls setters, and fills the objects that getters return.
    private bool IsRelevant(PropertyInfo property)
    {
        var canBeFilled = !property.PropertyType.IsValueType && property.PropertyType != typeof(string);
        return UsesRelevantField(property.SetMethod) || (canBeFilled && UsesRelevantField(property.GetMethod))
            || (property.GetMethod is { } getter && numbers.ContainsKey(getter));

        bool UsesRelevantField(MethodInfo? accessor) =>
            accessor is { IsStatic: false } && code.FieldsUsedBy(accessor).Any(field => !field.IsStatic && numbers.ContainsKey(field));
    }

    // Initializers run before the call of the base constructor. They cannot use the object, so each affects only its own field.
    private void DescribeConstructor(ConstructorInfo constructor)
    {
        var type = constructor.DeclaringType!;
        var body = code.BodyOf(constructor);
        var end = body.FindIndex(one =>
            one.Code == OpCodes.Call && one.Member is ConstructorInfo called && called.DeclaringType!.IsAssignableFrom(type));
        var start = 0;
        for (var at = 0; at < end; at++)
        {
            if (body[at] is { Stores: true, Member: FieldInfo { IsStatic: false } field } && DefinitionOf(field.DeclaringType!) == type)
            {
                if (numbers.ContainsKey(DefinitionOf(field)) && done.Add((Part.Initializer, (constructor, at))))
                {
                    DescribeCode(constructor, body[start..(at + 1)]);
                }

                start = at + 1;
            }
        }

        if (done.Add((Part.Initializer, constructor)))
        {
            lines.Add($"new #{numbers[type]} {constructor.IsPublic} {TextOf(constructor.GetCustomAttributesData())}");
            DescribeCode(constructor, body[start..]);
        }
    }

    private string TextOf(IList<CustomAttributeData> attributes) =>
        string.Join(' ', attributes.Where(static one => !IsForTools(one)).Select(one => TextOf(one)));

    private string TextOf(CustomAttributeData attribute)
    {
        var named = attribute.NamedArguments.Select(one => $"{one.MemberName}={TextOf(one.TypedValue)}");
        var arguments = attribute.ConstructorArguments.Select(one => TextOf(one)).Concat(named);
        return $"{NameOfCode(attribute.AttributeType)}({string.Join(',', arguments)})";
    }

    private string TextOf(CustomAttributeTypedArgument argument) => argument.Value switch
    {
        Type type => NameOfCode(type),
        IEnumerable<CustomAttributeTypedArgument> several => string.Join(',', several.Select(one => TextOf(one))),
        var value => TextOf(value),
    };
}

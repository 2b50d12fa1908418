using System.Reflection;

namespace MultiDc.Client.OrleansInternals;

/// <summary>A type that is internal to Orleans, or belongs to a package that applications need not have.</summary>
internal sealed class NamedType(NamedPackage package, string fullName)
{
    private readonly List<NamedMember> members = [];
    private readonly Lazy<Type?> found = new(() => package.Assembly?.GetType(fullName));

    public string FullName => fullName;

    public string Namespace { get; } = fullName[..fullName.LastIndexOf('.')];

    public bool Exists => found.Value is not null;

    public Type Type => found.Value ?? throw OrleansCheck.Failure(fullName);

    /// <summary>True for this type with any generic arguments.</summary>
    public bool Is(Type type) => Exists && (type.IsGenericType ? type.GetGenericTypeDefinition() : type) == found.Value;

    /// <summary>This type among the given one and its base classes, with their generic arguments. Null if it is not among them.</summary>
    public Type? FindIn(Type? type) => type is null || Is(type) ? type : FindIn(type.BaseType);

    /// <summary>Declares a field or property whose values are of the given type.</summary>
    public NamedMember Value<T>(string name) => Declare(name, static member =>
        typeof(T).IsAssignableFrom((member as FieldInfo)?.FieldType ?? (member as PropertyInfo)?.PropertyType));

    /// <summary>Declares a method or constructor by the types of its parameters. Null stands for any type.</summary>
    public NamedMember Method(string name, params Type?[] parameters) => Declare(name, member =>
        member is MethodBase method && method.GetParameters().Length == parameters.Length
        && method.GetParameters().All(one => parameters[one.Position] is not { } wanted || wanted == one.ParameterType));

    /// <summary>Declares a method whose calls a filter recognizes, and the argument that it reads.</summary>
    public NamedMember Call<TArgument>(string name, int position) => Declare(name, member =>
        (member as MethodInfo)?.GetParameters().ElementAtOrDefault(position)?.ParameterType == typeof(TArgument));

    public NamedMember Declare(string name, Func<MemberInfo, bool> fits)
    {
        members.Add(new(this, name, fits));
        return members[^1];
    }

    public IEnumerable<string> FindMissing() =>
        Exists ? members.Where(static one => !one.Exists).Select(static one => $"{one}") : [fullName];
}

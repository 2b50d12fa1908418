using System.Collections.Concurrent;
using System.Reflection;

namespace MultiDc.Client.OrleansInternals;

/// <summary>A member of a <see cref="NamedType"/>. Using one that is missing throws.</summary>
internal sealed class NamedMember(NamedType type, string name, Func<MemberInfo, bool> fits)
{
    private const BindingFlags All = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly ConcurrentDictionary<Type, MemberInfo?> byOwner = new();

    public string Name => name;

    public bool Exists => type.Exists && Find(type.Type) is not null;

    /// <param name="owner">Null for a static member.</param>
    public T Get<T>(object? owner)
    {
        var member = Of(owner);
        return (T)(member is FieldInfo field ? field.GetValue(owner) : ((PropertyInfo)member).GetValue(owner))!;
    }

    public void Set(object owner, object value)
    {
        var member = Of(owner);
        if (member is FieldInfo field)
        {
            field.SetValue(owner, value);
        }
        else
        {
            ((PropertyInfo)member).SetValue(owner, value);
        }
    }

    public object? Invoke(object? owner, params object?[] arguments) =>
        ((MethodInfo)Of(owner)).Invoke(owner, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null);

    public object Construct(params object?[] arguments) => ((ConstructorInfo)Of(null)).Invoke(arguments);

    public override string ToString() => $"{type.FullName}.{name}";

    private MemberInfo Of(object? owner) =>
        byOwner.GetOrAdd(owner?.GetType() ?? type.Type, static (key, self) => self.Find(key), this)
        ?? throw OrleansCheck.Failure($"{this}");

    // A member of a generic type can be used only with the owner's type arguments.
    private MemberInfo? Find(Type owner) => (type.FindIn(owner) ?? type.Type).GetMember(name, All).FirstOrDefault(fits);
}

using System.Collections;
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>The shapes of types under one silo's JSON settings.</summary>
internal sealed class TypeShapes(JsonSerializerSettings settings, IServiceProviderIsService? services)
{
    private static readonly string[] ResourceNamespaces = ["System.Threading", "System.Diagnostics", "Microsoft.Extensions"];

    private static readonly Type[] ResourceTypes =
    [
        typeof(Delegate), typeof(IEnumerator), typeof(IQueryable), typeof(IGrainBase), typeof(TimeProvider),
        typeof(WeakReference), typeof(WeakReference<>), typeof(Lazy<>),
    ];

    private readonly ConcurrentDictionary<Type, TypeShape> shapes = new();
    private readonly ConcurrentDictionary<Type, bool> resources = new();

    public JsonSerializerSettings Settings => settings;

    public TypeShape Of(Type type) => shapes.GetOrAdd(type, static (one, self) => new(one, self.Settings, self.IsResource), this);

    /// <summary>True for something that belongs to this process, such as a lock or a service, in a member that need not be data.</summary>
    public bool HoldsResource(StateMember member, object? value) =>
        value is not null && (IsResourceIn(member, member.Type) || IsResourceIn(member, value.GetType()));

    /// <summary>False for a resource, and for a plain object that serves as a lock.</summary>
    public bool HoldsData(StateMember member, object? value) => value?.GetType() != typeof(object) && !HoldsResource(member, value);

    /// <summary>JSON fills the public members of an application's object, even if its class is also a service.</summary>
    public bool IsResourceIn(StateMember member, Type type) =>
        member.Role != MemberRole.Data && IsResource(type)
        && (member.Role != MemberRole.Filled || Platform.Owns(type) || type.IsAssignableTo(typeof(Delegate)));

    private bool IsResource(Type type) => resources.GetOrAdd(type, static (one, self) => self.FindIsResource(one), this);

    private bool FindIsResource(Type type)
    {
        var definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        if (type.IsPointer || type.IsFunctionPointer || Array.Exists(ResourceTypes, one => one == definition || type.IsAssignableTo(one)))
        {
            return true;
        }

        if (Scalars.Includes(type) || Surrogates.For(type) is not null || type.IsAssignableTo(typeof(IEnumerable))
            || type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false))
        {
            return false;
        }

        if (type.IsValueType)
        {
            return type.Namespace?.StartsWith("System.Threading", StringComparison.Ordinal) == true;
        }

        return (Platform.Owns(type) && type.IsAssignableTo(typeof(IDisposable))) || services?.IsService(type) == true
            || Array.Exists(ResourceNamespaces, one => type.Namespace?.StartsWith(one, StringComparison.Ordinal) == true);
    }
}

using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>A field or property that must read back. Computed properties, caches and ignored members need not.</summary>
internal sealed record StateMember(string Name, bool IsHidden, Func<object, object?> Get)
{
    private static readonly ConcurrentDictionary<Type, StateMember[]> Known = new();

    public static StateMember[] Of(Type type) => Known.GetOrAdd(type, static one => [.. Find(one)]);

    private static IEnumerable<StateMember> Find(Type type)
    {
        var contract = Contracts.Of(type) as JsonObjectContract;
        foreach (var member in ObjectFields.MembersOf(type).Where(static one => one is FieldInfo or PropertyInfo { CanRead: true }))
        {
            var property = contract?.Properties.FirstOrDefault(one => one.UnderlyingName == member.Name);
            if (property is null ? HiddenMembers.IsState(member) : MustReadBack(contract!, property, member))
            {
                yield return new(member.Name, property is null, (property?.ValueProvider ?? new ReflectionValueProvider(member)).GetValue);
            }
        }
    }

    private static bool MustReadBack(JsonObjectContract contract, JsonProperty property, MemberInfo member)
    {
        // Otherwise the application decides what is stored.
        if (property is not { Ignored: false, Readable: true, Converter: null, ItemConverter: null, ShouldSerialize: null })
        {
            return false;
        }

        if (property.Writable || HiddenMembers.HasId(member)
            || contract.CreatorParameters.GetClosestMatchProperty(property.PropertyName!) is not null)
        {
            return true;
        }

        // JSON stores a priority queue as an object, and reads it back empty.
        if (member.DeclaringType!.Name == typeof(PriorityQueue<,>).Name)
        {
            return member.Name == nameof(PriorityQueue<,>.Count);
        }

        // In a class without [Id] attributes, every public member that has storage of its own is state.
        var owner = member.DeclaringType;
        return !owner.GetMembers(ObjectFields.Declared).Any(static one => one.IsDefined(typeof(IdAttribute)))
            && (member is FieldInfo || owner.GetField($"<{member.Name}>k__BackingField", ObjectFields.Declared) is not null);
    }
}

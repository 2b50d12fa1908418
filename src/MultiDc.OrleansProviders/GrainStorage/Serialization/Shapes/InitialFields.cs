using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>
/// Finds the fields that have their initial value during one write. They would read back today without being stored, but a later version
/// of the class may have other initializers. A read puts the stored values in their place, before it calls any setter.
/// </summary>
internal sealed class InitialFields(TypeShapes shapes)
{
    private readonly Dictionary<TypeShape, object?> newInstances = [];

    /// <summary>False if the field has that value already. Its object then stays, with whatever the constructor has connected.</summary>
    public static bool Restore(TypeShapes shapes, StateMember member, object target, object? stored)
    {
        var field = member.Storage!.ValueProvider!;
        if (StateComparer.AreEqual(shapes, stored, field.GetValue(target)))
        {
            return false;
        }

        field.SetValue(target, stored);
        return true;
    }

    public bool MustStore(TypeShape shape, StateMember member, object owner)
    {
        var value = member.Get(owner);
        if (!shapes.HoldsData(member, value) || IsStoredByProperty(shape, owner, value))
        {
            return false;
        }

        return MayComeFromConstructor(shape, member, owner, value)
            || (NewInstanceOf(shape, owner) is { } instance && StateComparer.AreEqual(shapes, value, member.Get(instance)));
    }

    // A new instance has other arguments, or cannot be created at all. A field that a property shows is stored under that property.
    private bool MayComeFromConstructor(TypeShape shape, StateMember member, object owner, object? value) =>
        member.Role != MemberRole.Data && Scalars.Includes(Nullable.GetUnderlyingType(member.Type) ?? member.Type)
        && !shape.DeclaresConverter && Array.Exists(shape.Members, static one => one.IsArgument)
        && !Array.Exists(shape.Members, one => one.IsArgument && shapes.Of(one.Type).Conversion == Conversion.Application)
        && !Array.Exists(
            shape.Members,
            one => one is { IsComputed: true, Role: MemberRole.Data } && StateComparer.AreEqual(shapes, value, one.Get(owner)));

    private static bool IsStoredByProperty(TypeShape shape, object owner, object? value) =>
        value is not (null or ValueType or string) && Array.Exists(
            shape.Members,
            one => one is { Property: not null, Role: MemberRole.Data or MemberRole.Filled } && ReferenceEquals(one.Get(owner), value)
                && one.IsPresent?.Invoke(owner) != false);

    private object? NewInstanceOf(TypeShape shape, object model)
    {
        if (!newInstances.TryGetValue(shape, out var instance) && shape.Contract is JsonObjectContract contract)
        {
            instance = Contracts.FromNewInstance(contract, static one => one);

            // A field that copies an argument must not reveal what a converter encrypts.
            if (instance is null && !shape.DeclaresConverter)
            {
                instance = Contracts.ConstructLike(contract, model, sharesObjects: false);
            }

            newInstances[shape] = instance;
        }

        return instance;
    }
}

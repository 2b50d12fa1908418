using System.Reflection;
using System.Reflection.Emit;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.Queries.Fingerprints;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;

/// <summary>
/// Examines the constructor that a read calls. It may only assign fields, each once: its arguments as they are, or initial values that
/// the read can overwrite or fill. So it cannot throw, change a value, share an object or choose a comparer.
/// </summary>
internal static class PlainConstructors
{
    private static readonly OpCode[] OtherConstants = [OpCodes.Ldstr, OpCodes.Ldnull, OpCodes.Conv_I8, OpCodes.Conv_U8];

    /// <param name="contract">The class.</param>
    /// <param name="fields">The field of each of its members, by name.</param>
    public static bool RestoresOnly(JsonObjectContract contract, Dictionary<string, FieldInfo> fields)
    {
        Type[] parameters = [.. contract.CreatorParameters.Select(static one => one.PropertyType!)];
        if (!Contracts.NeedsArguments(contract))
        {
            parameters = [];
        }

        List<Assignment> assignments = [];
        if (!TryAddAssignments(contract.UnderlyingType.GetConstructor(ObjectFields.Declared, parameters), assignments)
            || assignments.DistinctBy(static one => (one.Field.Module, one.Field.MetadataToken)).Count() != assignments.Count)
        {
            return false;
        }

        for (var at = 0; at < parameters.Length; at++)
        {
            var field = fields.GetValueOrDefault(contract.CreatorParameters[at].PropertyName!);
            if (field?.FieldType != parameters[at] || assignments.RemoveAll(one => one.Stores(at + 1, field)) != 1)
            {
                return false;
            }
        }

        return assignments.TrueForAll(IsInitialValue);
    }

    // False if the constructor does anything else, apart from calling the parameterless one of its base class.
    private static bool TryAddAssignments(ConstructorInfo? constructor, List<Assignment> assignments)
    {
        if (constructor is null)
        {
            return false;
        }

        ReadOnlySpan<Instruction> rest = PlainClasses.CodeOf(constructor);
        while (rest is [{ Argument: 0 }, var next, ..])
        {
            if (next.Code == OpCodes.Call && next.Member is ConstructorInfo called)
            {
                if (called.DeclaringType != constructor.DeclaringType!.BaseType || !TryAddAssignments(called, assignments))
                {
                    return false;
                }

                rest = rest[2..];
                continue;
            }

            var end = 1;
            while (end < rest.Length && rest[end].Code != OpCodes.Stfld)
            {
                end++;
            }

            if (end == rest.Length || rest[end].Member is not FieldInfo field)
            {
                return false;
            }

            assignments.Add(new(field, [.. rest[1..end]]));
            rest = rest[(end + 1)..];
        }

        return rest is [var last] && last.Code == OpCodes.Ret;
    }

    private static bool IsInitialValue(Assignment assignment)
    {
        var type = assignment.Field.FieldType;
        if (type.IsValueType || type == typeof(string))
        {
            return Array.TrueForAll(assignment.Value, IsScalarSource);
        }

        // The type of the field must be plain too, so its constructor is examined in turn.
        return assignment.Value is [var only] && only.Member switch
        {
            ConstructorInfo created => only.Code == OpCodes.Newobj && created.DeclaringType == type && created.GetParameters() is [],
            MethodInfo { Name: nameof(Array.Empty) } called => called.DeclaringType == typeof(Array) && called.ReturnType == type,
            _ => only.Code == OpCodes.Ldnull,
        };
    }

    // A constant, or something like Guid.NewGuid() or DateTime.UtcNow.
    private static bool IsScalarSource(Instruction instruction) => instruction.Member switch
    {
        null => instruction.Code.Name!.StartsWith("ldc.", StringComparison.Ordinal) || OtherConstants.Contains(instruction.Code),
        FieldInfo field => instruction.Code == OpCodes.Ldsfld && PlainScalars.Includes(field.DeclaringType!),
        MethodInfo method => method.IsStatic && method.GetParameters() is [] && PlainScalars.Includes(method.DeclaringType!),
        ConstructorInfo { DeclaringType: { } created } => created == typeof(decimal) || Nullable.GetUnderlyingType(created) is not null,
        _ => false,
    };

    private sealed record Assignment(FieldInfo Field, Instruction[] Value)
    {
        public bool Stores(int argument, FieldInfo field) =>
            Field.HasSameMetadataDefinitionAs(field) && Value is [var only] && only.Argument == argument;
    }
}

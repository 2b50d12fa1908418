using System.Reflection;
using System.Reflection.Emit;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>A generated selector, which returns a number, a text or a status, or null.</summary>
/// <param name="Name">The name of its index, which is the same in all versions.</param>
/// <param name="Path">A member of the state, and then one of its item or of the last item in its list.</param>
/// <param name="Method">A static method that takes the state.</param>
internal sealed record SelectorSpec(string Name, MemberSpec[] Path, MethodInfo Method);

/// <summary>Generates the grain class of a version, and its selectors.</summary>
internal sealed partial class StateVersion
{
    private const MethodAttributes Static = MethodAttributes.Public | MethodAttributes.Static;

    private readonly Dictionary<MemberSpec, MethodInfo> readers = [];

    /// <summary>No silo hosts it. Its grain type is <c>order</c>.</summary>
    public Type Grain => State.Assembly.GetType("Shop.OrderGrain")!;

    public IEnumerable<SelectorSpec> Selectors =>
        Paths.Select(path => new SelectorSpec(NameOf(path), path, Grain.GetMethod(NameOf(path))!));

    private IEnumerable<MemberSpec[]> Paths =>
    [
        .. StateMembers.Where(static one => one.Kind < MemberKind.Item).Select(static one => new[] { one }),
        .. from owner in StateMembers
           where owner.Kind is MemberKind.Item or MemberKind.List
           from member in ItemMembers
           select new[] { owner, member },
    ];

    private static string NameOf(MemberSpec[] path) => $"by_{string.Join('_', path.Select(static one => one.Origin))}";

    // Only the class itself can read a private field.
    private void AddReader(TypeBuilder type, MemberSpec member, FieldBuilder field, MethodInfo? getter)
    {
        var method = type.DefineMethod($"Read{member.Origin}", Static, field.FieldType, [type]);
        var code = method.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        if (getter is null)
        {
            code.Emit(OpCodes.Ldfld, field);
        }
        else
        {
            code.Emit(OpCodes.Call, getter);
        }

        code.Emit(OpCodes.Ret);
        readers[member] = method;
    }

    private void EmitGrain(ModuleBuilder module)
    {
        var grain = module.DefineType("Shop.OrderGrain", TypeAttributes.Public, typeof(Grain<>).MakeGenericType(State));
        grain.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, []).GetILGenerator()
            .ThrowException(typeof(NotSupportedException));
        foreach (var path in Paths)
        {
            EmitSelector(grain, path);
        }

        grain.CreateType();
    }

    private void EmitSelector(TypeBuilder grain, MemberSpec[] path)
    {
        var value = TypeOf(path[^1].Kind);
        var result = value == typeof(string) ? value : typeof(Nullable<>).MakeGenericType(value);
        var code = grain.DefineMethod(NameOf(path), Static, result, [State]).GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Call, readers[path[0]]);
        if (path[0].Kind == MemberKind.List)
        {
            var last = new Func<IEnumerable<object>, object?>(Enumerable.LastOrDefault).Method.GetGenericMethodDefinition();
            code.Emit(OpCodes.Call, last.MakeGenericMethod(Item));
        }

        if (path is [_, var member])
        {
            EmitReturnIfNull(code, result);
            code.Emit(OpCodes.Call, readers[member]);
        }

        if (value == Status)
        {
            code.Emit(OpCodes.Newobj, TypeBuilder.GetConstructor(result, typeof(Nullable<>).GetConstructors()[0]));
        }
        else if (value == typeof(int))
        {
            code.Emit(OpCodes.Newobj, result.GetConstructor([value])!);
        }

        code.Emit(OpCodes.Ret);
    }

    private static void EmitReturnIfNull(ILGenerator code, Type result)
    {
        var present = code.DefineLabel();
        code.Emit(OpCodes.Dup);
        code.Emit(OpCodes.Brtrue, present);
        code.Emit(OpCodes.Pop);
        code.Emit(OpCodes.Ldloc, code.DeclareLocal(result));
        code.Emit(OpCodes.Ret);
        code.MarkLabel(present);
    }
}

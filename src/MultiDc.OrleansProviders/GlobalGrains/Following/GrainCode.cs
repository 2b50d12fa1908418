using System.Collections;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Orleans.Core;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>
/// Reads the method bodies of a grain class, because an activation does not show its background work. Such work needs a task that nobody
/// awaits, or other code that keeps a callback, the grain or its state. A false alarm only keeps the grain in its cluster.
/// </summary>
/// <param name="grain">The class.</param>
/// <param name="declarations">It, and those of its base classes and interfaces that are not Orleans'.</param>
internal sealed class GrainCode(Type grain, Type[] declarations)
{
    // More instructions than a compiler puts between a call and its await or return.
    private const int LongestWayToAwait = 16;

    private const string OutboxAssembly = "MultiDc.OrleansStreams";

    private static readonly Type[] TaskTypes = [typeof(Task), typeof(Task<>), typeof(ValueTask), typeof(ValueTask<>)];

    // They lead to scoped services, lifecycle stages and the scheduler.
    private static readonly Type[] Gateways = [typeof(IServiceProvider), typeof(IGrainLifecycle), typeof(IWorkItemScheduler)];

    private readonly HashSet<Type> own = [.. declarations.Select(GrainClasses.DefinitionOf).SelectMany(WithNestedTypes)];

    public string? FindDoubt()
    {
        var methods = own.SelectMany(static type => type.GetMembers(GrainClasses.Declared)).OfType<MethodBase>();
        foreach (var method in methods.Where(static one => one.Name != ConstructorInfo.TypeConstructorName))
        {
            var body = Instruction.AllOf(method);
            if (body.Values.Select(one => FindDoubt(method, one, body)).FirstOrDefault(static one => one is not null) is { } doubt)
            {
                return $"{method.DeclaringType!.Name}.{method.Name} {doubt}";
            }
        }

        return null;
    }

    private static IEnumerable<Type> WithNestedTypes(Type type) =>
        type.GetNestedTypes(GrainClasses.Declared).SelectMany(WithNestedTypes).Prepend(type);

    private static bool IsTask(Type? type) => type is not null && TaskTypes.Contains(GrainClasses.DefinitionOf(type));

    // A query such as Select starts a task for each item.
    private static bool IsSequenceOfTasks(Type? type) =>
        type?.IsAssignableTo(typeof(IEnumerable)) == true && (IsTask(type.GetElementType()) || type.GenericTypeArguments.Any(IsTask));

    private static bool IsGrainInterface(Type type) => type.IsInterface && type.IsAssignableTo(typeof(IAddressable));

    private static bool IsAwaitedOrReturned(Instruction call, Dictionary<int, Instruction> body)
    {
        var next = call;
        for (var step = 0; step < LongestWayToAwait; step++)
        {
            next = body[next.Next];
            if (next.Member is { Name: nameof(Task.GetAwaiter) })
            {
                return body[next.Next].Code != OpCodes.Pop;
            }

            if (!KeepsTaskAtHand(next))
            {
                // With the feature runtime-async, an await is a call of that class.
                return next.Code == OpCodes.Ret || next.Member?.DeclaringType == typeof(AsyncHelpers) || PassesTaskOn(next.Member);
            }
        }

        return false;
    }

    // These jump, move the task through a local variable, or configure its await.
    private static bool KeepsTaskAtHand(Instruction instruction) => instruction.Code.FlowControl == FlowControl.Branch
        || instruction.Code.Name!.Split('.')[0] is "nop" or "stloc" or "ldloc" or "ldloca" or "ldc"
        || instruction.Member is { Name: nameof(Task.ConfigureAwait) };

    // The results of these are checked in their turn.
    private static bool PassesTaskOn(MemberInfo? member) =>
        member is { Name: nameof(ValueTask.AsTask) or nameof(Task.WhenAll) or nameof(Enumerable.ToList) or nameof(Enumerable.ToArray) };

    private string? FindDoubt(MethodBase method, Instruction instruction, Dictionary<int, Instruction> body)
    {
        var code = instruction.Code;
        if (instruction.Member is FieldInfo field && (code == OpCodes.Stfld || code == OpCodes.Stsfld || code == OpCodes.Ldflda))
        {
            return MayChange(method, field) ? null : $"changes the field {field.Name}";
        }

        if (instruction.Member is not MethodBase callee || code.FlowControl != FlowControl.Call)
        {
            return null;
        }

        var result = (callee as MethodInfo)?.ReturnType;
        var startsTasks = (IsTask(result) || IsSequenceOfTasks(result)) && !IsGrainInterface(callee.DeclaringType!);
        if (callee.DeclaringType == typeof(AsyncVoidMethodBuilder) || (startsTasks && !IsAwaitedOrReturned(instruction, body)))
        {
            return $"may leave the task of {callee.Name} running";
        }

        return Gateways.Contains(result) || MayKeepGrain(callee) ? $"calls {callee.DeclaringType!.Name}.{callee.Name}" : null;
    }

    private bool MayChange(MethodBase method, FieldInfo field)
    {
        var owner = GrainClasses.DefinitionOf(field.DeclaringType!);
        if (!field.IsStatic && declarations.Any(one => GrainClasses.DefinitionOf(one) == owner))
        {
            return method.IsConstructor && method.DeclaringType == owner;
        }

        // The compiler's closures and state machines hold the grain only as long as their delegates and tasks do.
        return owner.Name.StartsWith('<') || !LeadsToGrain(field.FieldType);
    }

    private bool MayKeepGrain(MethodBase callee)
    {
        var owner = callee.DeclaringType!;
        Type[] given = [.. callee.GetParameters().Select(static one => one.ParameterType).Where(LeadsToGrain)];
        if (given is [] || own.Contains(GrainClasses.DefinitionOf(owner)) || IsGrainInterface(owner)
            || owner == typeof(StateWriteExtensions))
        {
            return false;
        }

        var assembly = owner.Assembly.GetName().Name!;
        if (!given.Any(static one => one.IsAssignableTo(typeof(Delegate))))
        {
            // Orleans needs a grain for its key, its reference, its reminders and its streams.
            return !assembly.StartsWith("Orleans.", StringComparison.Ordinal);
        }

        // These use a callback at once, unless it is an item of a collection.
        var isImmediate = owner == typeof(Enumerable) || owner == typeof(Array) || owner == typeof(ILogger) || assembly == OutboxAssembly
            || owner.Namespace?.StartsWith("System.Collections.", StringComparison.Ordinal) == true;
        return !isImmediate || owner.GetGenericArguments().Any(LeadsToGrain);
    }

    private bool LeadsToGrain(Type type) => type.IsAssignableTo(typeof(Delegate)) || type.IsAssignableTo(typeof(IStorage))
        || type == typeof(IGrainContext) || (type != typeof(object) && grain.IsAssignableTo(type));
}

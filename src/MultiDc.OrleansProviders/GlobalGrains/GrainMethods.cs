using System.Collections.Concurrent;
using System.Reflection;
using MultiDc.OrleansProviders.Deadlines.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Concurrency;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>What a call means for cached reads and for the placement of its grain.</summary>
internal enum MethodKind
{
    Changing,

    /// <summary>A timer, reminder or deadline. It may change the grain, but says nothing about where its callers are.</summary>
    Tick,

    ReadOnly,
    CachedRead,
}

/// <summary>Reads the attributes of grain methods.</summary>
internal static class GrainMethods
{
    private static readonly ConcurrentDictionary<(Type Request, string Method), MethodKind> Kinds = new();
    private static readonly ConcurrentDictionary<Type, bool> CachingClasses = new();

    public static MethodKind KindOf(IInvokable request) =>
        Kinds.GetOrAdd((request.GetType(), request.GetMethodName()), static (_, found) => Classify(found), request);

    public static bool HasCachedReads(Type grainClass) =>
        CachingClasses.GetOrAdd(grainClass, static type => InterfaceMethodsOf(type).Any(IsMarked));

    /// <summary>Describes the first wrong use of <see cref="CachedReadAttribute"/> in a class. Null if there is none.</summary>
    public static string? FindProblem(Type grainClass, bool hasTransactions)
    {
        if (grainClass.GetMethods().FirstOrDefault(IsMarked) is { } misplaced)
        {
            return $"has [CachedRead] on its own method {misplaced.Name}, where callers cannot see it. Move it to the grain interface.";
        }

        foreach (var method in InterfaceMethodsOf(grainClass).Where(IsMarked))
        {
            var subject = $"has [CachedRead] on {method.DeclaringType!.Name}.{method.Name}";
            if (!method.IsDefined(typeof(ReadOnlyAttribute)))
            {
                return $"{subject}, which is not read-only. Add Orleans' [ReadOnly] if the method changes nothing.";
            }

            if (!HasOneResult(method))
            {
                return $"{subject}, which does not return a single result. Return Task<T> or ValueTask<T>, or remove the attribute.";
            }

            if (hasTransactions || method.GetCustomAttributes().Any(static one => OrleansTransactions.MethodAttribute.Is(one.GetType())))
            {
                return $"{subject}, but takes part in transactions, whose reads must reach the grain. Remove the attribute.";
            }

            if (OrleansTypes.IsJournaled(grainClass))
            {
                return $"{subject}, but is a journaled grain, whose state also changes between calls. Remove the attribute.";
            }

            if (InterfaceMethodsOf(grainClass).FirstOrDefault(IsChangingEnumeration) is { } enumeration)
            {
                return $"{subject}, but its enumeration {enumeration.Name} could change it between calls. Mark that method [ReadOnly] "
                    + "if it changes nothing, or remove the attribute.";
            }
        }

        return null;
    }

    private static IEnumerable<MethodInfo> InterfaceMethodsOf(Type grainClass) =>
        grainClass.GetInterfaces().SelectMany(static one => one.GetMethods());

    private static bool IsMarked(MethodInfo method) => method.IsDefined(typeof(CachedReadAttribute));

    private static bool IsChangingEnumeration(MethodInfo method) => method.ReturnType.IsGenericType
        && method.ReturnType.GetGenericTypeDefinition() == typeof(IAsyncEnumerable<>) && !method.IsDefined(typeof(ReadOnlyAttribute));

    private static bool HasOneResult(MethodInfo method) => method.ReturnType.IsGenericType
        && method.ReturnType.GetGenericTypeDefinition() is var type && (type == typeof(Task<>) || type == typeof(ValueTask<>));

    private static MethodKind Classify(IInvokable request)
    {
        try
        {
            return request.GetMethod() is { } method ? Classify(method) : MethodKind.Changing;
        }
        catch (TypeInitializationException)
        {
            // Orleans cannot find a generic method whose overloads have other constraints. Such a call works, and is not cached.
            return MethodKind.Changing;
        }
    }

    private static MethodKind Classify(MethodInfo method)
    {
        if (method.IsDefined(typeof(ReadOnlyAttribute)))
        {
            return IsMarked(method) && HasOneResult(method) ? MethodKind.CachedRead : MethodKind.ReadOnly;
        }

        var isTick = method.DeclaringType is { } type
            && (type == typeof(IRemindable) || type == typeof(IDeadlineExtension) || OrleansRuntime.TimerInvoker.Is(type));
        return isTick ? MethodKind.Tick : MethodKind.Changing;
    }
}

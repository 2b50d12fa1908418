using System.Reflection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization.Invocation;

namespace MultiDc.Client.OrleansInternals;

/// <summary>
/// Orleans takes an object for each call from a pool of the calling thread, and returns it to a pool of the thread that gets the answer.
/// These pools have no bound. So each call from a thread outside the thread pool, such as a pump's, would leak 72 bytes.
/// </summary>
/// <remarks>Orleans has no public setting for the bound. A detour through the thread pool would delay every read.</remarks>
internal static partial class CallPools
{
    public const int MostObjectsOfThread = 256;

    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Bounds the pools for the results of MultiDc's grain interfaces among these types, in the whole process.</summary>
    public static void Bound(IEnumerable<Type> types, ILogger logger)
    {
        var typed = typeof(ResponseCompletionSourcePool).GetNestedType("TypedPool`1", BindingFlags.NonPublic);
        var fields = types.Where(IsOwnGrainInterface)
            .SelectMany(static grain => grain.GetMethods())
            .SelectMany(static method => method.ReturnType.GenericTypeArguments)
            .Where(static result => !result.ContainsGenericParameters)
            .Distinct()
            .Select(result => typed?.MakeGenericType(result).GetField("Pool", Static))
            .Prepend(typeof(ResponseCompletionSourcePool).GetField("UntypedPool", Static));
        foreach (var field in fields)
        {
            if (field?.GetValue(null) is not { } pool || pool.GetType().GetProperty("MaxPoolSize") is not { CanWrite: true } bound)
            {
                LogNotBound(logger);
                return;
            }

            bound.SetValue(pool, MostObjectsOfThread);
        }
    }

    private static bool IsOwnGrainInterface(Type type) =>
        type.IsInterface && type.IsAssignableTo(typeof(IAddressable)) && type.FullName!.StartsWith("MultiDc.", StringComparison.Ordinal);

    [LoggerMessage(4021, LogLevel.Warning, "Cannot bound the pools for calls in this version of Orleans. The heap may grow with each call")]
    private static partial void LogNotBound(ILogger logger);
}

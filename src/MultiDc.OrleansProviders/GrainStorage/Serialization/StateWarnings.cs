using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>Logs each finding once for a state type and member, because every write repeats it.</summary>
internal sealed partial class StateWarnings(ILogger<StateWarnings> logger)
{
    private readonly ConcurrentDictionary<(Type State, StateMember? Member, Cause Cause), bool> differences = new();
    private readonly ConcurrentDictionary<Type, bool> fallbacks = new();
    private readonly ConcurrentDictionary<StateMember, bool> privateFields = new();

    public void OnDifference(Type state, Difference difference)
    {
        if (differences.TryAdd((state, difference.Path.Members.FirstOrDefault(), difference.Cause), true))
        {
            LogDifference(logger, TypeNames.Short(state), difference.Describe());
        }
    }

    public void OnNotBinary(Type state, string reason)
    {
        if (fallbacks.TryAdd(state, true))
        {
            LogNotBinary(logger, TypeNames.Short(state), reason);
        }
    }

    public void OnPrivateField(StateMember member)
    {
        if (!Platform.Owns(member.Owner) && privateFields.TryAdd(member, true))
        {
            LogPrivateField(logger, member.Owner, member.Name);
        }
    }

    [LoggerMessage(6335, LogLevel.Warning, "A state of type {Type} will not read back exactly as it was written. {Difference}")]
    private static partial void LogDifference(ILogger logger, string type, string difference);

    [LoggerMessage(6336, LogLevel.Warning, "The binary format cannot preserve a state of type {Type}, so JSON is used instead. {Reason}")]
    private static partial void LogNotBinary(ILogger logger, string type, string reason);

    [LoggerMessage(6337, LogLevel.Information, "The private field {Type}.{Field} is stored with the grain state. "
        + "If it is a cache or a secret, mark it with [Newtonsoft.Json.JsonIgnore].")]
    private static partial void LogPrivateField(ILogger logger, Type type, string field);
}

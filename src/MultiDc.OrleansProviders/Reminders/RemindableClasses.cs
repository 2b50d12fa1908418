using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>Knows which grain classes can receive a reminder in this cluster. Another cluster may run a version that has more.</summary>
internal sealed partial class RemindableClasses(
    IClusterManifestProvider manifests, GrainInterfaceTypeResolver interfaces, ILogger<RemindableClasses> logger)
{
    private readonly string remindable = $"{interfaces.GetGrainInterfaceType(typeof(IRemindable))}";
    private readonly ConcurrentDictionary<GrainType, bool> reported = new();

    /// <summary>Warns once about each class that is missing.</summary>
    public bool Contains(GrainType type)
    {
        var definition = GenericGrainType.TryParse(type, out var generic) ? generic.GetUnconstructedGrainType().GrainType : type;
        foreach (var manifest in manifests.Current.Silos.Values.Prepend(manifests.LocalGrainManifest))
        {
            if (manifest.Grains.TryGetValue(definition, out var grain) && grain.Properties.ContainsValue(remindable))
            {
                return true;
            }
        }

        if (reported.TryAdd(definition, true))
        {
            LogMissing(logger, definition);
        }

        return false;
    }

    [LoggerMessage(
        6375, LogLevel.Warning,
        "No silo of this cluster has a grain class '{Type}' that implements IRemindable, so its reminders are left to other clusters. "
        + "This is expected during a deployment. If no cluster has the class, these reminders do not fire")]
    private static partial void LogMissing(ILogger logger, GrainType type);
}

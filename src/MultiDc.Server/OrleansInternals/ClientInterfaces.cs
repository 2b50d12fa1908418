using System.Reflection;
using MultiDc.Client.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.Server.OrleansInternals;

/// <summary>Orleans' own grain interfaces that clients call. One that is renamed becomes forbidden, so a warning is enough.</summary>
internal static class ClientInterfaces
{
    private const string Warning = "While permissions are enforced, the silo may refuse calls that Orleans clients need.";

    public static readonly NamedPackage Core = new("Orleans.Core") { Warning = Warning };
    public static readonly NamedPackage Abstractions = new("Orleans.Core.Abstractions") { Warning = Warning };
    public static readonly NamedPackage Streaming = new("Orleans.Streaming") { Warning = Warning };

    /// <summary>Clients subscribe to Orleans' streams through this interface.</summary>
    public static readonly NamedType PubSub = Streaming.Declare("Orleans.Streams.IPubSubRendezvousGrain");

    // A client calls the first when it connects. The others are part of its calls to the application's grains.
    private static readonly NamedType[] Needed =
    [
        Core.Declare("Orleans.Runtime.IClusterManifestSystemTarget"),
        Core.Declare("Orleans.Runtime.IGrainCallCancellationExtension"),
        Abstractions.Declare("Orleans.Runtime.ICancellationSourcesExtension"),
        Abstractions.Declare("Orleans.Runtime.IAsyncEnumerableGrainExtension"),
    ];

    /// <summary>True if every client must be able to call the interface.</summary>
    public static bool IsNeeded(string fullName) => Needed.Any(type => type.FullName == fullName);

    /// <summary>The name alone does not tell, because an application's project may be named Orleans.Shop.</summary>
    public static bool IsOfOrleans(Assembly assembly) => assembly.GetName().Name?.StartsWith("Orleans.", StringComparison.Ordinal) == true
        && assembly.IsDefined(typeof(FrameworkPartAttribute), inherit: false);
}

using System.Reflection;
using Orleans.Serialization.Configuration;

[assembly: TypeManifestProvider(typeof(MultiDc.Client.FormerAssemblies))]

namespace MultiDc.Client;

/// <summary>
/// Keeps stored type names readable. In 0.6.0 and before, many types of this assembly were in MultiDc.Abstractions and MultiDc.Routing, and
/// the serializers of Orleans store the name of the assembly. Orleans runs this class when it sets them up.
/// </summary>
internal sealed class FormerAssemblies : TypeManifestProviderBase
{
    public const string Abstractions = "MultiDc.Abstractions";
    public const string Routing = "MultiDc.Routing";

    private static readonly Assembly Own = typeof(FormerAssemblies).Assembly;

    // .NET raises the event only for an assembly that it has not found.
    static FormerAssemblies() => AppDomain.CurrentDomain.AssemblyResolve +=
        static (_, request) => new AssemblyName(request.Name).Name is Abstractions or Routing ? Own : null;

    // Orleans permits a serializable type under its present assembly. A name without an assembly permits it under the former one too.
    protected override void ConfigureInner(TypeManifestOptions options)
    {
        foreach (var type in Own.GetExportedTypes().Where(static one => one.IsDefined(typeof(GenerateSerializerAttribute), inherit: false)))
        {
            options.AllowedTypes.Add(type.FullName!);
        }
    }
}

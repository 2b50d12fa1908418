using System.Reflection;

namespace MultiDc.ConsulClients.Tests.Support;

/// <summary>The files of the clone from which the tests were built.</summary>
internal static class Repository
{
    /// <summary>The built <c>multidc.dll</c>.</summary>
    public static string HostAssembly { get; } = MetadataOf("HostAssembly");

    public static string PathOf(string relative) => Path.Combine(MetadataOf("Clone"), relative);

    private static string MetadataOf(string key) => Path.GetFullPath(typeof(Repository).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(metadata => metadata.Key == key).Value!.Replace('\\', '/'));
}

using System.Reflection;

namespace MultiDc.EndToEnd.Tests;

/// <summary>The real <c>multidc</c>, where it was built.</summary>
internal static class HostProcess
{
    public static readonly string HostAssembly = Path.GetFullPath(typeof(HostProcess).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(static a => a.Key == "HostAssembly").Value!.Replace('\\', '/'));

    public static Task<ProcessResult> RunAsync(params string[] arguments) =>
        new TestProcess("dotnet", [HostAssembly, .. arguments]).RunAsync();
}

using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace MultiDc.Server.Basics;

/// <summary>The machine of this process, and the release of its program.</summary>
internal static class ProcessPlace
{
    private const string BootId = "/proc/sys/kernel/random/boot_id";

    /// <summary>
    /// Tells machines apart. All containers and network namespaces of a machine have one kernel, and so one id. It is a hash, because it is
    /// told to clients.
    /// </summary>
    public static readonly string Machine = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(
        $"multidc {(File.Exists(BootId) ? File.ReadAllText(BootId).Trim() : Environment.MachineName)}")).AsSpan(0, 8));

    /// <summary>The release, without the commit.</summary>
    public static readonly string Release = typeof(ProcessPlace).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "unknown";
}

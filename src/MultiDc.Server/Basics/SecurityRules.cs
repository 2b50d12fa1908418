using System.Net;
using MultiDc.Access;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Basics;

/// <summary>
/// A silo that has TLS, or that other machines can reach on any port, is fully secured: it requires TLS, enforces permissions and has a
/// silo key. The only exception is <see cref="MultiDcOptions.Insecure"/>.
/// </summary>
internal static class SecurityRules
{
    /// <summary>The user whose certificate <c>multidc init</c> and <c>multidc certs init</c> create.</summary>
    public const string DefaultAdministrator = "admin";

    /// <summary>Sets the defaults that depend on other options. Call it after the configuration and code have set theirs.</summary>
    public static void ApplyDefaults(MultiDcOptions options)
    {
        if (!options.Access.HasMode && options.Tls.IsOn && !options.Insecure)
        {
            options.Access.Mode = AccessMode.Enforce;
        }

        if (options.Access.Mode != AccessMode.Off && options.Access.Administrators.Count == 0)
        {
            options.Access.Administrators.Add(DefaultAdministrator);
        }
    }

    /// <summary>Finds what a silo with TLS lacks.</summary>
    public static IEnumerable<string> FindProblemsOfTls(MultiDcOptions options) =>
        options.Tls.IsOn ? RequireSecurity(options, "TLS is on") : [];

    /// <summary>Finds what a silo lacks to listen on an address.</summary>
    /// <param name="options">The silo's options.</param>
    /// <param name="address">The address.</param>
    /// <param name="setting">The setting that has the address.</param>
    public static IEnumerable<string> FindProblemsOfPort(MultiDcOptions options, IPAddress address, string setting) =>
        IPAddress.IsLoopback(address) ? [] : RequireSecurity(options, $"other machines can reach {address} ({setting})");

    /// <summary>What operators are told of a silo with <see cref="MultiDcOptions.Insecure"/>.</summary>
    public static string DescribeInsecure(MultiDcOptions options) => FindGaps(options) is { Count: > 0 } gaps
        ? $"MultiDc:Insecure is true, {string.Join(", ", gaps)}"
        : "MultiDc:Insecure is true, although the silo no longer needs it";

    private static IEnumerable<string> RequireSecurity(MultiDcOptions options, string cause)
    {
        if (!options.Insecure && FindGaps(options) is { Count: > 0 } gaps)
        {
            yield return $"{cause}, so the silo must require TLS, enforce permissions and have a silo key, but {string.Join(", ", gaps)}. "
                + "Create a secured system with 'multidc init', or follow docs/operate/security.md. To run the silo unprotected, set "
                + "MultiDc:Insecure to true, or pass --insecure to 'multidc run'";
        }
    }

    private static List<string> FindGaps(MultiDcOptions options)
    {
        var gaps = new List<string>();
        if (options.Tls.TakesPlain)
        {
            gaps.Add(options.Tls.IsOn ? $"Tls:Mode is {options.Tls.Mode}" : "TLS is off");
        }

        if (options.Access.Mode != AccessMode.Enforce)
        {
            gaps.Add($"Access:Mode is {options.Access.Mode}");
        }

        if (options.SiloKey.Length == 0)
        {
            gaps.Add("SiloKey is empty");
        }

        return gaps;
    }
}

using System.Net;
using Microsoft.AspNetCore.Http;

namespace MultiDc.Web.Console;

/// <summary>Finds the address under which the consoles of other silos link to this one.</summary>
internal static class ConsoleAddress
{
    /// <param name="listening">The addresses on which the application listens.</param>
    /// <param name="prefix">The path of the page.</param>
    /// <param name="silo">The silo's address for other silos.</param>
    /// <returns>Null if the link would lead a visitor to his own machine.</returns>
    public static string? Find(IEnumerable<string> listening, string prefix, IPAddress silo)
    {
        foreach (var address in listening.Select(BindingAddress.Parse).Where(static one => !one.IsUnixPipe && !one.IsNamedPipe))
        {
            var ip = address.Host == "localhost" ? IPAddress.Loopback : IPAddress.TryParse(address.Host, out var parsed) ? parsed : null;
            var isAny = address.Host is "*" or "+" || IPAddress.Any.Equals(ip) || IPAddress.IPv6Any.Equals(ip);
            if (ip is null || !IPAddress.IsLoopback(ip) || IPAddress.IsLoopback(silo))
            {
                return new UriBuilder(address.Scheme, isAny ? silo.ToString() : address.Host, address.Port, $"{prefix.TrimEnd('/')}/")
                    .Uri.AbsoluteUri;
            }
        }

        return null;
    }
}

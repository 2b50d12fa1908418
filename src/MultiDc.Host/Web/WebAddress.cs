using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MultiDc.Access;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Web;

/// <summary>Decides where the web face may listen.</summary>
internal static class WebAddress
{
    /// <summary>Reads an address with its port. An address or a port alone is enough.</summary>
    public static IPEndPoint? Parse(string text, string defaultAddress = WebOptions.DefaultAddress)
    {
        var usual = IPEndPoint.Parse(defaultAddress);
        if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            return new(usual.Address, port);
        }

        const string local = "localhost";
        var numeric = text.StartsWith(local, StringComparison.OrdinalIgnoreCase) ? $"{usual.Address}{text[local.Length..]}" : text;
        if (!Socket.OSSupportsIPv6)
        {
            numeric = numeric.Replace("[::]", "0.0.0.0", StringComparison.Ordinal);
        }

        // An IPv6 address has colons of its own, and stands in brackets before a port.
        var hasPort = numeric.StartsWith('[')
            ? numeric.Contains("]:", StringComparison.Ordinal)
            : numeric.Count(static one => one == ':') == 1;
        return hasPort ? IPEndPoint.TryParse(numeric, out var endpoint) ? endpoint : null
            : IPAddress.TryParse(numeric, out var address) ? new(address, usual.Port)
            : null;
    }

    /// <summary>Explains why <see cref="Parse"/> has returned null.</summary>
    public static string DescribeInvalid(string setting, string text, string example) =>
        $"{setting} '{text}' is not an address with a port, such as {example}"
        + (text.Count(static one => one == ':') > 1 ? ". Put an IPv6 address in brackets: [ADDRESS]:PORT" : "");

    /// <summary>Why the web face must not listen there. Null if it may.</summary>
    public static string? DescribeProblem(WebOptions web, MultiDcOptions multiDc) => Parse(web.Address) is not { } endpoint
            ? DescribeInvalid("Web:Address", web.Address, WebOptions.DefaultAddress)
        : IPAddress.IsLoopback(endpoint.Address) || web.Open || IsGuarded(multiDc) ? null
        : $"other machines can reach Web:Address {web.Address}, and visitors would not have to authenticate. Turn on MultiDc:Tls and set "
            + "MultiDc:Access:Mode to Enforce, or listen on 127.0.0.1. If everybody may see the console, set Web:Open to true";

    /// <summary>Why everybody who reaches the web face can see the console. Null if not.</summary>
    public static string? DescribeOpen(WebOptions web, MultiDcOptions multiDc) =>
        web.Open && multiDc.Access.Mode != AccessMode.Enforce
            && Parse(web.Address) is { } endpoint && !IPAddress.IsLoopback(endpoint.Address)
            ? $"whoever reaches {endpoint} can see the console and the metrics, because Web:Open is true"
                + (web.ShowData ? ". They can read all keys and values, because Web:ShowData is true" : "")
            : null;

    /// <summary>True if visitors must say who they are, and nobody can listen in.</summary>
    public static bool IsGuarded(MultiDcOptions multiDc) => multiDc is { Tls.IsOn: true, Access.Mode: AccessMode.Enforce };
}

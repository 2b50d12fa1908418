using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MultiDc.Server.Basics;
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
    public static string? DescribeProblem(WebOptions web, MultiDcOptions multiDc) => Parse(web.Address) is { } endpoint
        ? SecurityRules.FindProblemsOfPort(multiDc, endpoint.Address, "Web:Address").FirstOrDefault()
        : DescribeInvalid("Web:Address", web.Address, WebOptions.DefaultAddress);
}

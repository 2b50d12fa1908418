using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Options;
using MultiDc.Routing;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>Reads a connection string, in the syntax of ADO.NET. Pure.</summary>
/// <remarks>Messages never contain a value: a wrong string is often that of a database, with its password.</remarks>
internal static partial class ConnectionString
{
    /// <summary>The silo of <c>multidc run</c>, or of <c>UseMultiDc</c>, without configuration.</summary>
    public const string LocalSilo = $"Gateways={FirstDatacenter}=127.0.0.1:30000";

    private const string FirstDatacenter = "dc1";
    private const string Example = "Gateways=dc1=host1:30000,dc2=host2:30000;Datacenter=dc1";

    // Users of Redis write milliseconds, which must not pass as seconds.
    private const int MaxSeconds = 600;

    // In the order in which they are applied. A setter returns what is wrong with the value, or null.
    private static readonly (string Name, Func<MultiDcClientOptions, string, string?> Set)[] Keywords =
    [
        ("Datacenter", SetDatacenter),
        ("Gateways", SetGateways),
        ("ClusterId", Text(static (options, value) => options.ClusterId = value)),
        ("Timeout", Seconds(static (options, value) => options.DefaultTimeout = value)),
        ("PingTimeout", Seconds(static (options, value) => options.Links.PingTimeout = value)),
        ("AllowSystemChange", SetAllowSystemChange),
        ("CaFile", Text(static (options, value) => options.Tls.CaFile = value)),
        ("CertificateFile", Text(static (options, value) => (options.Tls.CertificateFile, options.Tls.KeyFile) = (value, ""))),
        ("KeyFile", Text(static (options, value) => options.Tls.KeyFile = value)),
        ("IssuersFile", Text(static (options, value) => options.Tls.IssuersFile = value)),
        ("RevokedFile", Text(static (options, value) => options.Tls.RevokedFile = value)),
        ("ServerName", Text(static (options, value) => options.Tls.ServerName = value)),
        ("OrleansClusterId", Text(static (options, value) => options.Datacenters.ToList().ForEach(one => one.OrleansClusterId = value))),
        ("OrleansServiceId", Text(static (options, value) => options.Datacenters.ToList().ForEach(one => one.OrleansServiceId = value))),
    ];

    public static IEnumerable<string> KeywordNames => Keywords.Select(static keyword => keyword.Name);

    /// <summary>Sets what the string names. Its datacenters replace those of the options.</summary>
    /// <param name="text">The connection string.</param>
    /// <param name="options">The options.</param>
    /// <param name="source">Where the string is from, for messages.</param>
    /// <exception cref="OptionsValidationException">The string is not valid.</exception>
    public static void Apply(string? text, MultiDcClientOptions options, string source = "the connection string")
    {
        if (TryApply(text, options) is { } problem)
        {
            throw MultiDcClientServices.Invalid($"{source} {problem}");
        }
    }

    /// <summary>True if the text is probably meant for MultiDc, whether it is valid or not.</summary>
    public static bool LooksLikeOurs(string? text) => text is not null && GatewaysKeyword().IsMatch(text);

    private static string? TryApply(string? text, MultiDcClientOptions options)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return $"is empty. Write it like {Example}";
        }

        var pairs = new Pairs();
        try
        {
            pairs.ConnectionString = text.Contains('=', StringComparison.Ordinal) ? text : $"Gateways={text}";
        }
        catch (ArgumentException)
        {
            return $"is not a list of keyword=value with ; between them. Write it like {Example}";
        }

        var values = new Dictionary<string, string>();
        foreach (var (written, value) in pairs.InOrder)
        {
            var name = KeywordNames.FirstOrDefault(one => one.Equals(written.Replace(" ", ""), StringComparison.OrdinalIgnoreCase));
            if (name is null)
            {
                var isGateway = values.ContainsKey("Gateways") && int.TryParse(value.Split(':') is [_, .., var port] ? port : "", out _);
                return DescribeUnknown(written) + (isGateway ? ". Commas separate gateways, not semicolons" : "");
            }

            // As in ADO.NET the last value counts. But no datacenter may get lost that way.
            values[name] = name == "Gateways" && values.TryGetValue(name, out var before) ? $"{before},{value}" : value;
        }

        foreach (var (name, set) in Keywords)
        {
            if (values.TryGetValue(name, out var value) && (value.Length == 0 ? "it has no value" : set(options, value)) is { } problem)
            {
                return $"has a wrong {name}: {problem}";
            }
        }

        return values.ContainsKey("Gateways") ? null : $"has no Gateways. Write it like {Example}";
    }

    // What stands before the first = of a URL may contain a password. So only plain words are repeated.
    private static string DescribeUnknown(string written) =>
        (PlainWords().IsMatch(written)
            ? $"has the unknown keyword '{written}' (did you mean {Spelling.Nearest(written, KeywordNames)}?). "
            : "has an unknown keyword. ")
        + $"Write it like {Example}. Known keywords: {string.Join(", ", KeywordNames)}";

    private static string? SetDatacenter(MultiDcClientOptions options, string value)
    {
        options.Datacenter = value;
        return Names.IsDatacenter(value) ? null : $"it is not a valid name: {Names.Rule}";
    }

    private static string? SetAllowSystemChange(MultiDcClientOptions options, string value)
    {
        if (!bool.TryParse(value, out var isAllowed))
        {
            return "it must be true or false";
        }

        options.Links.AllowSystemChange = isAllowed;
        return null;
    }

    private static string? SetGateways(MultiDcClientOptions options, string value)
    {
        options.Datacenters.Clear();
        var own = options.Datacenter.Length > 0 ? options.Datacenter : FirstDatacenter;
        foreach (var (index, gateway) in value.Split(',', StringSplitOptions.TrimEntries).Index())
        {
            var parts = gateway.Split('=', 2, StringSplitOptions.TrimEntries);
            var (name, address) = (parts.Length == 2 ? parts[0] : own, parts[^1]);
            if (!TopologyValidation.TryParseGateway(address, out _, out _))
            {
                return $"gateway {index + 1} is not of the form datacenter=host:port";
            }

            if (!Names.IsDatacenter(name))
            {
                return $"the datacenter of gateway {index + 1} has no valid name: {Names.Rule}";
            }

            if (parts.Length == 1 && value.Contains('=', StringComparison.Ordinal))
            {
                return $"gateway {index + 1} has no datacenter, but others have. Write datacenter=host:port for each";
            }

            var known = options.Datacenters.FirstOrDefault(datacenter => datacenter.Name == name);
            if (known is null)
            {
                options.Datacenters.Add(known = new() { Name = name });
            }

            known.Gateways.Add(address);
        }

        options.Datacenter = options.Datacenter.Length > 0 ? options.Datacenter : options.Datacenters[0].Name;
        return null;
    }

    // Later messages name files and systems. So nothing may pass as such a name that is more likely a secret.
    private static Func<MultiDcClientOptions, string, string?> Text(Action<MultiDcClientOptions, string> set) => (options, value) =>
    {
        set(options, value);
        return value.Contains("-----BEGIN", StringComparison.Ordinal) ? "it must be the name of a file, and not its content"
            : FurtherKeyword().IsMatch(value) ? "a ; is missing behind its value"
            : null;
    };

    private static Func<MultiDcClientOptions, string, string?> Seconds(Action<MultiDcClientOptions, TimeSpan> set) => (options, value) =>
    {
        if (!double.TryParse(value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds))
        {
            seconds = (double)Duration.Parse(value, TimeSpan.FromSeconds(1)).GetValueOrDefault();
        }

        if (seconds is not (>= 0.001 and <= MaxSeconds))
        {
            return $"it must be a number of seconds from 0.001 to {MaxSeconds}, or a duration such as 500ms or 2m";
        }

        set(options, TimeSpan.FromSeconds(seconds));
        return null;
    };

    [GeneratedRegex(@"(^|;)\s*Gateways?\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex GatewaysKeyword();

    [GeneratedRegex(@"\A[a-zA-Z ]{1,30}\z")]
    private static partial Regex PlainWords();

    [GeneratedRegex(@"[\s,]\w+\s*=")]
    private static partial Regex FurtherKeyword();

    /// <summary>The base class parses, but would drop empty and repeated keywords. An empty <c>CaFile</c> must not turn TLS off.</summary>
    private sealed class Pairs : DbConnectionStringBuilder
    {
        public List<(string Keyword, string Value)> InOrder { get; } = [];

        [AllowNull]
        public override object this[string keyword]
        {
            set => InOrder.Add((keyword, value as string ?? ""));
        }

        public override bool Remove(string keyword)
        {
            InOrder.Add((keyword, ""));
            return true;
        }
    }
}

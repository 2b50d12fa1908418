using System.Net;
using System.Net.Sockets;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Routing;

namespace MultiDc.Host.Setup;

/// <summary>A datacenter of a new system, and the address of its silo.</summary>
internal sealed record PlannedDatacenter(string Name, string Host, int Port)
{
    private const int DefaultPort = 30000;

    private static readonly string[] ReservedNames =
        ["ca", "ca-key", SetupFolder.Administrator, SetupFolder.Secrets, SetupFolder.Applications];

    /// <summary>Null if the host is a name.</summary>
    public IPAddress? Address => IPAddress.TryParse(Host, out var address) ? address : null;

    public string Gateway => Address is { } address ? $"{new IPEndPoint(address, Port)}" : $"{Host}:{Port}";

    /// <exception cref="CommandException">The text is not of the form <c>east=10.1.0.5</c> or <c>east=host:30000</c>.</exception>
    public static PlannedDatacenter Parse(string text)
    {
        if (text.Split('=', 2) is not [var name, var place])
        {
            throw Wrong(text, "write the datacenter's name and the address of its silo, as in east=10.1.0.5");
        }

        if (!Names.IsDatacenter(name) || ReservedNames.Contains(name))
        {
            throw Wrong(text, $"choose a datacenter name of {Names.Rule}, other than {string.Join(", ", ReservedNames)}");
        }

        if (!TopologyValidation.TryParseGateway(WithPort(place), out var host, out var port) || !IsReachable(host))
        {
            throw Wrong(text, "use an IP address or DNS name that other machines can reach, optionally with a port, as in 10.1.0.5:30000");
        }

        return new(name, host, port);
    }

    private static string WithPort(string place)
    {
        if (!place.StartsWith('[') && IPAddress.TryParse(place, out var address))
        {
            return address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{place}]:{DefaultPort}" : $"{place}:{DefaultPort}";
        }

        return place.EndsWith(']') || !place.Contains(':') ? $"{place}:{DefaultPort}" : place;
    }

    // .NET reads "10.1.5" as 10.1.0.5, and "10.1.0.500" as a name. Both are more likely typing mistakes.
    private static bool IsReachable(string host)
    {
        if (!IPAddress.TryParse(host, out var address))
        {
            return Uri.CheckHostName(host) == UriHostNameType.Dns && !host.Split('.')[^1].All(char.IsAsciiDigit);
        }

        return address.AddressFamily == AddressFamily.InterNetworkV6
            ? !address.Equals(IPAddress.IPv6Any)
            : !address.Equals(IPAddress.Any) && address.ToString() == host;
    }

    private static CommandException Wrong(string text, string remedy) => new(ExitCode.WrongUsage, $"{Shown.Quoted(text)}: {remedy}");
}

/// <summary>What <c>multidc init</c> was asked to create.</summary>
/// <param name="Name">The system's <c>ClusterId</c>.</param>
/// <param name="Datacenters">Its datacenters, with one silo each.</param>
/// <param name="BackupTo">A bucket, or the full path of a folder. Null: no backups.</param>
internal sealed record SystemPlan(string Name, IReadOnlyList<PlannedDatacenter> Datacenters, string? BackupTo)
{
    /// <summary>Null if the datacenters can form a system.</summary>
    public string? DescribeProblem()
    {
        if (Datacenters.GroupBy(static one => one.Name).FirstOrDefault(static same => same.Count() > 1) is { } name)
        {
            return $"datacenter {name.Key} is listed twice. Begin with one silo in each, and add more later";
        }

        var addresses = Datacenters.GroupBy(static one => one.Gateway, StringComparer.OrdinalIgnoreCase);
        if (addresses.FirstOrDefault(static same => same.Count() > 1) is { } address)
        {
            return $"{string.Join(" and ", address.Select(static one => one.Name))} have the same address, {address.Key}";
        }

        return Datacenters.Count == 2 ? "two datacenters cannot survive the loss of either. List three, or one for a test system" : null;
    }
}

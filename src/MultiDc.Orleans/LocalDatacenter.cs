using System.Data.Common;
using System.Net;
using Microsoft.Extensions.Configuration;
using MultiDc.Client;

namespace MultiDc.OrleansApplications;

/// <summary>A connection string defaults to its first datacenter, which would give all datacenters the same Orleans cluster.</summary>
internal static class LocalDatacenter
{
    public static bool IsSystemNamed(IConfiguration configuration) =>
        configuration.GetConnectionString("multidc") is not null || configuration.GetSection("MultiDc:Datacenters").Exists();

    public static IEnumerable<string> GatewaysOf(IMultiDcClient client) => client.Links is { } links
        ? links.Datacenters.SelectMany(datacenter => links.TryGetLink(datacenter, out var link) ? link.Gateways : [])
        : [];

    public static bool IsLoopback(string gateway) =>
        IPEndPoint.TryParse(gateway, out var endpoint) && IPAddress.IsLoopback(endpoint.Address);

    /// <summary>Null if the configuration says where this process runs, or if there is only one choice.</summary>
    public static string? DescribeAmbiguity(IConfiguration configuration)
    {
        if (!string.IsNullOrEmpty(configuration["MultiDc:Datacenter"]) || configuration.GetSection("MultiDc:Datacenters").Exists()
            || configuration.GetConnectionString("multidc") is not { } text)
        {
            return null;
        }

        var datacenters = MultiDcClientOptions.Parse(text).Datacenters;
        if (datacenters.Count == 1 || NamesDatacenter(text))
        {
            return null;
        }

        return $"ConnectionStrings:multidc lists the datacenters {string.Join(", ", datacenters.Select(static one => one.Name))}, but does "
            + $"not say in which one this process runs. Append ';Datacenter={datacenters[0].Name}' with the right name, or set "
            + "MultiDc:Datacenter";
    }

    private static bool NamesDatacenter(string text) => new DbConnectionStringBuilder { ConnectionString = text }.Keys.Cast<string>()
        .Any(static keyword => keyword.Replace(" ", "").Equals("Datacenter", StringComparison.OrdinalIgnoreCase));
}

using System.Net;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>Chooses the TLS mode of a connection. Npgsql's default accepts any server, and even one without TLS.</summary>
internal static class PostgresTls
{
    private const string ModeKeyword = "SSL Mode";

    /// <summary>Reads a connection string, and sets the mode for a server on another machine unless the string has one.</summary>
    public static NpgsqlConnectionStringBuilder Read(string connectionString, SslMode remoteMode = SslMode.VerifyFull)
    {
        // ContainsKey is true for every keyword that Npgsql knows, whether or not it is set.
        var connection = new NpgsqlConnectionStringBuilder(connectionString);
        if (!connection.ShouldSerialize(ModeKeyword) && !(connection.Host ?? "").Split(',', StringSplitOptions.TrimEntries).All(IsLocal))
        {
            connection.SslMode = remoteMode;
        }

        return connection;
    }

    /// <summary>What to add to the message of a connection that has failed. Empty unless TLS is the cause.</summary>
    public static string AdviceFor(Exception failure) => failure.Message.Contains("SSL", StringComparison.Ordinal)
        ? " (a server on another machine needs a certificate for its name from a trusted CA. Set 'Root Certificate' in the connection "
            + "string, or choose another 'SSL Mode')"
        : "";

    // A host may have a port.
    private static bool IsLocal(string host)
    {
        var isUnixSocket = Path.IsPathRooted(host) || host.StartsWith('@');
        return isUnixSocket || host.Split(':')[0].Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPEndPoint.TryParse(host, out var endpoint) && IPAddress.IsLoopback(endpoint.Address));
    }
}

using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;

namespace MultiDc.Storage.Postgres.Tests;

/// <summary>The mode with which a store would connect. Nothing connects here.</summary>
public sealed class TlsModeTests
{
    [Theory]
    [InlineData("Host=db.example", SslMode.VerifyFull)]
    [InlineData("Host=db.example;SSL Mode=Require", SslMode.Require)]
    [InlineData("Host=localhost", SslMode.Prefer)]
    public async Task A_store_verifies_a_remote_server_unless_the_connection_string_has_a_mode(string connectionString, SslMode mode)
    {
        await using var database = new PostgresDatabase(
            new() { ConnectionString = connectionString, ClusterId = "any" }, new("any", NullLogger.Instance), TimeProvider.System,
            NullLogger.Instance);

        Assert.Equal(mode, new NpgsqlConnectionStringBuilder(database.Source.ConnectionString).SslMode);
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>One system for the tests that need no WAN: a silo in each of three datacenters, and the console on the first.</summary>
public sealed class SmallSystem : IAsyncLifetime
{
    private readonly LocalDatacenters local = new(null);

    /// <summary>Where the console is, also after a restart of its silo.</summary>
    public Uri Console { get; } = new($"http://127.0.0.1:{FindFreePort()}/");

    public async Task InitializeAsync()
    {
        await local.DoAsync("up", "--no-build", "--loopback", "--silos", "1", "--shards", "4");
        var file = Path.Combine(local.Folder, "dc1-a", "appsettings.json");
        var settings = JsonNode.Parse(await File.ReadAllTextAsync(file))!;
        settings["Web"] = new JsonObject { ["Address"] = Console.Authority };
        await File.WriteAllTextAsync(file, settings.ToJsonString());
        await local.DoAsync("stop", "dc1-a");
    }

    public async Task DisposeAsync()
    {
        local.Output = null;
        await local.DisposeAsync();
    }

    /// <summary>Starts whatever an earlier test has killed, and waits until all replicas run.</summary>
    internal async Task<LocalDatacenters> UseAsync(ITestOutputHelper output)
    {
        local.Output = output;
        foreach (var datacenter in new[] { "dc1", "dc2", "dc3" })
        {
            await local.DoAsync("start-dc", datacenter);
        }

        await local.DoAsync("multidc", "dc1", "status", "--wait", "safe", "--timeout", "120");
        return local;
    }

    private static int FindFreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}

/// <summary>The tests that share a <see cref="SmallSystem"/>, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class SmallSystemTests : ICollectionFixture<SmallSystem>
{
    public const string Name = "small system";
}

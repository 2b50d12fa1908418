using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.OrleansInternals;
using MultiDc.Testing;
using Orleans.Configuration;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>A silo without MultiDc, whose gateway runs only the code that reads Orleans' wire format.</summary>
public sealed class PlainOrleans : IAsyncLifetime
{
    public const string ClusterId = "plain";
    public const string Alias = "second-name";

    private readonly IHost host;

    public PlainOrleans()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(TestPorts.Next(), GatewayPort, clusterId: ClusterId)
            .UseSiloMetadata(new Dictionary<string, string> { ["zone"] = "east" })
            .Configure<SiloConnectionOptions>(ports => ports.ConfigureGatewayInboundConnection(pipe => pipe
                .Use(KeepRefusedConnectionOpen)
                .Use(static next => connection => DevelopmentGateway.RunAsync(connection, next, ClusterId, Alias))
                .Use(RecordHeads)))
            .AddActivityPropagation()
            .AddIncomingGrainCallFilter(call =>
            {
                Calls.Enqueue((call.SourceId, call.InterfaceMethod.DeclaringType!));
                return call.Invoke();
            }));
        host = builder.Build();
    }

    public int GatewayPort { get; } = TestPorts.Next();

    public IServiceProvider Services => host.Services;

    public ILocalSiloDetails Details => Services.GetRequiredService<ILocalSiloDetails>();

    /// <summary>The beginnings of the messages that clients have sent.</summary>
    public ConcurrentQueue<byte[]> Heads { get; } = new();

    public ConcurrentQueue<(GrainId? Source, Type Interface)> Calls { get; } = new();

    public IHost BuildClient(Action<IClientBuilder>? configure = null, string clusterId = ClusterId, int? port = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(client =>
        {
            client.UseLocalhostClustering(port ?? GatewayPort, clusterId: clusterId);
            client.UseConnectionRetryFilter(static (_, _) => Task.FromResult(false));
            client.Configure<ConnectionOptions>(static connection => connection.OpenConnectionTimeout = TimeSpan.FromMinutes(1));
            configure?.Invoke(client);
        });
        return builder.Build();
    }

    public Task InitializeAsync() => host.StartAsync();

    public async Task DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    // Orleans would close the connection before its preamble has told the client why.
    private static ConnectionDelegate KeepRefusedConnectionOpen(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection);
        }
        catch (InvalidOperationException)
        {
            await connection.Transport.Input.CopyToAsync(Stream.Null);
            throw;
        }
    };

    private ConnectionDelegate RecordHeads(ConnectionDelegate next) => connection =>
    {
        var open = connection.Transport;
        connection.Transport = new Ends(new GuardedInput(open.Input, head => Heads.Enqueue(head.ToArray())), open.Output);
        return next(connection);
    };

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

[CollectionDefinition(nameof(PlainOrleans))]
public sealed class PlainOrleansDefinition : ICollectionFixture<PlainOrleans>;

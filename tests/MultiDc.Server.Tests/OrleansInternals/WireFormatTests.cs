using System.IO.Pipelines;
using System.Net;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using MultiDc.Routing.Links;
using MultiDc.Routing.OrleansInternals;
using Orleans.GrainReferences;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>Gives the bytes that Orleans really writes to the code that reads its preambles and messages.</summary>
[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class WireFormatTests(PlainOrleans orleans)
{
    [Theory]
    [InlineData(PlainOrleans.ClusterId)]
    [InlineData(PlainOrleans.Alias)]
    public async Task A_client_connects_under_either_cluster_id_and_its_messages_name_it(string clusterId)
    {
        using var client = orleans.BuildClient(clusterId: clusterId);
        await client.StartAsync();
        await client.StopAsync();

        var sender = orleans.Calls.Last(static call => ClientIds.IsExternal(call.Source)).Source!.Value;
        Assert.Contains($"{sender.Key}", orleans.Heads.Select(static head => MessageHead.FindClient(head)));
        Assert.All(orleans.Heads, static head => Assert.Null(MessageHead.FindProblem(head, [], hasStreams: false)));
    }

    [Fact]
    public async Task The_preamble_names_the_silo_so_that_a_client_can_use_a_translated_port()
    {
        using var client = orleans.BuildClient(
            builder =>
            {
                builder.Services.AddSingleton<GatewayGreeting>();
                builder.Services.Insert(0, ServiceDescriptor.Singleton<IGrainReferenceActivatorProvider, GreetedTargets>());
                ClientConnections.AddToLink(builder, static next => next, static next => next);
                ClientConnections.WrapFactory(builder.Services, network => new Translator(network, orleans.GatewayPort));
            },
            port: Testing.TestPorts.Next());

        await client.StartAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(orleans.Details.SiloAddress, client.Services.GetRequiredService<GatewayGreeting>().Silo);
        await client.StopAsync();
    }

    [Theory]
    [InlineData("Request", "CatalogType", false, true)]
    [InlineData("OneWay", "CatalogType", false, true)]
    [InlineData("Response", "CatalogType", true, false)]
    [InlineData("Response", "StreamPullingAgentType", false, false)]
    [InlineData("Response", "StreamPullingAgentType", true, true)]
    public async Task The_direction_and_the_receiver_are_read(string direction, string receiver, bool hasStreams, bool isAllowed)
    {
        var type = (GrainType)CoreType("Constants").GetField(receiver)!.GetValue(null)!;

        var head = await WriteAsync(direction, GrainId.Create(GrainTypePrefix.ClientPrefix, new('a', 200)), GrainId.Create(type, "key"));

        Assert.Equal(isAllowed, MessageHead.FindProblem(head, [], hasStreams) is null);
    }

    [Fact]
    public async Task The_client_that_a_silo_hosts_is_not_external()
    {
        await orleans.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts();
        var hosted = orleans.Calls.Last(static call => call.Interface == typeof(IManagementGrain)).Source!.Value;

        Assert.True(hosted.IsClient());
        Assert.False(ClientIds.IsExternal(hosted));
        Assert.Contains("names a silo", MessageHead.FindProblem(await WriteAsync("Request", hosted, hosted), [], hasStreams: false));
    }

    [Fact]
    public async Task No_client_connects_under_the_name_of_the_one_that_the_silo_hosts()
    {
        await orleans.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts();
        var hosted = orleans.Calls.Last(static call => call.Interface == typeof(IManagementGrain)).Source!.Value;
        using var client = orleans.BuildClient(static builder => builder.UseConnectionRetryFilter(static (_, _) => Task.FromResult(false)));
        var details = client.Services.GetRequiredService(typeof(IClusterClient).Assembly.GetType("Orleans.LocalClientDetails", true)!);
        var id = details.GetType().GetField("<ClientId>k__BackingField", BindingFlags.NonPublic | BindingFlags.Instance)!;
        id.SetValue(details, id.FieldType.GetMethod("Create", [typeof(string)])!.Invoke(null, [$"{hosted.Key}"]));

        await Assert.ThrowsAnyAsync<OrleansException>(() => client.StartAsync());

        Assert.All(orleans.Heads, static head => Assert.NotNull(MessageHead.FindClient(head)));
    }

    [Theory]
    [InlineData("ManifestProviderType", true)]
    [InlineData("StreamPullingAgentType", true)]
    [InlineData("CancellationManagerType", true)]
    [InlineData("TestHooksSystemTargetType", true)]
    [InlineData("ActivationMigratorType", false)]
    public async Task The_services_that_a_client_of_an_application_needs_are_recognized(string receiver, bool isAllowed)
    {
        var type = (GrainType)CoreType("Constants").GetField(receiver)!.GetValue(null)!;

        var head = await WriteAsync("Request", GrainId.Create(GrainTypePrefix.ClientPrefix, "a"), GrainId.Create(type, "key"));

        Assert.Equal(isAllowed, MessageHead.FindProblemAtApplication(head) is null);
    }

    private static Type CoreType(string name) => typeof(IClusterClient).Assembly.GetType($"Orleans.Runtime.{name}", throwOnError: true)!;

    private async Task<byte[]> WriteAsync(string direction, GrainId sender, GrainId receiver)
    {
        var type = CoreType("Message");
        var message = Activator.CreateInstance(type);
        type.GetProperty("Direction")!.SetValue(message, Enum.Parse(CoreType("Message+Directions"), direction));
        type.GetProperty("SendingGrain")!.SetValue(message, sender);
        type.GetProperty("TargetGrain")!.SetValue(message, receiver);

        var pipe = new Pipe();
        var emptyPreamble = new byte[sizeof(int)];
        await pipe.Writer.WriteAsync(emptyPreamble);
        var serializer = orleans.Services.GetRequiredService(CoreType("Messaging.MessageSerializer"));
        serializer.GetType().GetMethod("Write")!.Invoke(serializer, [pipe.Writer, message]);
        await pipe.Writer.CompleteAsync();

        List<byte[]> heads = [];
        await new GuardedInput(pipe.Reader, head => heads.Add(head.ToArray())).ReadAsync();
        return Assert.Single(heads);
    }

    private sealed class Translator(IConnectionFactory network, int port) : IConnectionFactory
    {
        public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            network.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), cancellationToken);
    }
}

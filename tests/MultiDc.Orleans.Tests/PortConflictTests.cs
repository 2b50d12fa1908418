using System.Net;
using System.Net.Sockets;
using MultiDc.Testing;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Orleans shares a port with another process that has opened it as Orleans does.</summary>
[Trait("Tier", "cluster")]
public sealed class PortConflictTests
{
    [Theory]
    [InlineData("SiloPort")]
    [InlineData("GatewayPort")]
    public async Task A_silo_does_not_start_on_a_port_that_is_in_use(string setting)
    {
        var (taken, free) = (TestPorts.Next(), TestPorts.Next());
        using var other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        other.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        other.Bind(new IPEndPoint(IPAddress.Loopback, taken));
        other.Listen();

        var refusal = await RefusalAsync(setting == "SiloPort" ? taken : free, setting == "SiloPort" ? free : taken, TestPorts.Next());

        Assert.Contains($"Port {taken} of 127.0.0.1 is in use", refusal);
        Assert.Contains($"Orleans:Endpoints:{setting}", refusal);
    }

    [Fact]
    public async Task A_silo_does_not_take_the_gateway_of_a_MultiDc_silo_that_is_down()
    {
        var gateway = TestPorts.Next();

        var refusal = await RefusalAsync(TestPorts.Next(), gateway, gateway);

        Assert.Contains($"is MultiDc's gateway 127.0.0.1:{gateway}", refusal);
        Assert.Contains("Orleans:Endpoints:GatewayPort", refusal);
    }

    private static async Task<string> RefusalAsync(int siloPort, int gatewayPort, int portOfMultiDc)
    {
        var builder = Hosts.Begin(null, $"ConnectionStrings:multidc=127.0.0.1:{portOfMultiDc}", "MultiDc:Application=shop");
        builder.UseOrleans(silo => silo.UseLocalhostClustering(siloPort, gatewayPort).AddMultiDcGrainStorageAsDefault());
        using var host = builder.Build();
        return (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync())).Message;
    }
}

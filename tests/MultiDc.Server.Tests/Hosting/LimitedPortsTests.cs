using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Tests.Hosting;

public sealed class LimitedPortsTests
{
    [Theory]
    [InlineData(4_096, 1_900)]
    [InlineData(16_384, 10_000)]
    public void The_port_of_an_Api_gets_its_connections_from_the_other_ports_and_none_from_the_store(int openFiles, int least)
    {
        var api = LimitedPorts.MaxApiConnectionsOf(openFiles);
        Assert.InRange(api, least, openFiles);
        Assert.Equal(OthersOf(hasApi: false), api + OthersOf(hasApi: true));

        int OthersOf(bool hasApi) => Enum.GetValues<SiloPort>().Sum(port => LimitedPorts.MaxConnectionsOf(port, openFiles, hasApi));
    }
}

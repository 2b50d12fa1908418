using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Tls;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Hosting;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Tls;

public sealed class OpenPortsTests
{
    [Theory]
    [InlineData("127.0.0.1", null, false, null, null)]
    [InlineData("10.1.0.5", null, false, null, "whoever reaches 10.1.0.5 can read, write and drop everything, because TLS is off")]
    [InlineData("127.0.0.1", "0.0.0.0", false, null, "whoever reaches 0.0.0.0 can read, write and drop everything, because TLS is off")]
    [InlineData("10.1.0.5", "127.0.0.1", false, null, null)]
    [InlineData("10.1.0.5", null, true, null, null)]
    [InlineData("10.1.0.5", null, true, TlsMode.Require, null)]
    [InlineData(
        "10.1.0.5", null, true, TlsMode.Dial,
        "whoever reaches 10.1.0.5 can read, write and drop everything, because connections without TLS are accepted (Tls:Mode is Dial)")]
    public void A_silo_is_open_if_strangers_reach_it_without_a_certificate(
        string advertised, string? listening, bool hasTls, TlsMode? mode, string? expected)
    {
        var options = new MultiDcOptions { Tls = { Mode = mode, CaFile = hasTls ? "ca.pem" : "" } };
        var endpoints = new EndpointOptions { AdvertisedIPAddress = IPAddress.Parse(advertised) };
        if (listening is not null)
        {
            endpoints.SiloListeningEndpoint = endpoints.GatewayListeningEndpoint = new(IPAddress.Parse(listening), 1);
        }

        Assert.Equal(expected, new OpenPorts(Options.Create(options), Options.Create(endpoints)).Describe());
    }
}

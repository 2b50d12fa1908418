using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;

namespace MultiDc.Client.Tests.Tls;

/// <summary>Both ends of a connection as silos and clients secure it, with pipes instead of a network.</summary>
public sealed class PortSecurityTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly TestCertificates certificates = new("own");
    private readonly FakeTimeProvider time = new(DateTimeOffset.UtcNow);
    private readonly LinkMetrics metrics = new(null);
    private readonly ConnectionSecurity silo;

    public PortSecurityTests() => silo = ConnectionSecurity.OfSilo(
        OptionsWith(certificates.OfSilos("east")), time, metrics, NullLoggerFactory.Instance);

    public void Dispose()
    {
        silo.Dispose();
        metrics.Dispose();
        certificates.Dispose();
    }

    [Theory]
    [InlineData(nameof(SiloPort.Gateway), "ann", null)]
    [InlineData(nameof(SiloPort.Gateway), "west", null)]
    [InlineData(nameof(SiloPort.Silo), "east", null)]
    [InlineData(nameof(SiloPort.Silo), "east-", null, "east-")]
    [InlineData(nameof(SiloPort.Silo), "west", "your certificate is for 'west.dc.multidc', and not for 'east.dc.multidc'")]
    [InlineData(nameof(SiloPort.Silo), "ann", "your certificate is for 'CN=ann', and not for 'east.dc.multidc'")]
    [InlineData(nameof(SiloPort.Silo), "pretender", "your certificate is not for servers")]
    public async Task Only_silos_of_the_cluster_may_use_the_port_for_silos(
        string port, string who, string? refusal, string east = "east")
    {
        var certificate = who switch
        {
            "east" or "east-" or "west" => certificates.OfSilos(who),
            "pretender" => certificates.OfPretender("east"),
            _ => certificates.OfClient(who),
        };
        using var called = ConnectionSecurity.OfSilo(
            OptionsWith(certificates.OfSilos(east), east), time, metrics, NullLoggerFactory.Instance);
        using var caller = ConnectionSecurity.OfClient(OptionsWith(certificate, east), time, metrics, NullLoggerFactory.Instance);
        using var readings = new MeterReadings(metrics.Meter);
        var (near, far) = Connect();
        var hasRun = false;
        var accepting = called.Accept(Enum.Parse<SiloPort>(port))(async connection =>
        {
            hasRun = true;
            await connection.Transport.Output.WriteAsync((await connection.Transport.Input.ReadAsync()).Buffer.First);
        })(far);
        var answer = "";
        var calling = caller.OpenToOwnCluster()(async connection =>
        {
            await connection.Transport.Output.WriteAsync(Encoding.UTF8.GetBytes("hello"));
            answer = Encoding.UTF8.GetString((await connection.Transport.Input.ReadAsync()).Buffer);
        })(near);
        if (refusal is null)
        {
            await calling.WaitAsync(Patience);
            Assert.Equal("hello", answer);
        }
        else
        {
            var refused = await Assert.ThrowsAsync<TlsException>(() => calling.WaitAsync(Patience));
            Assert.Contains(refusal, refused.Message, StringComparison.Ordinal);
        }

        await CloseAsync(near);
        await accepting.WaitAsync(Patience);
        Assert.Equal(refusal is null, hasRun);
        Assert.Equal(refusal is null ? 0 : 1, readings.SumOf("multidc.tls.refusals"));
    }

    /// <summary>Both ends say why, whichever of them has the certificate.</summary>
    [Theory]
    [InlineData(nameof(SiloPort.Gateway), true)]
    [InlineData(nameof(SiloPort.Gateway), false)]
    [InlineData(nameof(SiloPort.Silo), true)]
    [InlineData(nameof(SiloPort.Silo), false)]
    public async Task A_certificate_that_ends_while_its_process_runs_is_refused_from_then_on(string port, bool isOfCaller)
    {
        var log = new TestLog();
        using var loggers = LoggerFactory.Create(logging => log.AddTo(logging, "called"));
        var ending = certificates.OfSilos("east", time.GetUtcNow().AddMinutes(5));
        var lasting = certificates.OfSilos("east");
        using var called = ConnectionSecurity.OfSilo(OptionsWith(isOfCaller ? lasting : ending), time, metrics, loggers);
        using var caller = ConnectionSecurity.OfSilo(
            OptionsWith(isOfCaller ? ending : lasting), time, metrics, NullLoggerFactory.Instance);
        await CallAsync();

        time.Advance(TimeSpan.FromMinutes(6));
        var refused = await Assert.ThrowsAsync<TlsException>(CallAsync);
        var (atCaller, atCalled) = isOfCaller
            ? ("it refuses this connection: your certificate has expired", "its certificate 'CN=east.dc.multidc' has expired")
            : ("its certificate has expired", "it refuses this connection: your certificate has expired");
        Assert.StartsWith($"{atCaller}: it was valid until ", refused.Message, StringComparison.Ordinal);
        Assert.Single(log.Lines, line => line.Contains($"{atCalled}: it was valid until ", StringComparison.Ordinal));

        async Task CallAsync()
        {
            var (near, far) = Connect();
            var accepting = AcceptAsync(far);
            try
            {
                await caller.OpenToOwnCluster()(GreetAsync)(near).WaitAsync(Patience);
            }
            finally
            {
                await CloseAsync(near);
                await accepting.WaitAsync(Patience);
            }
        }

        async Task AcceptAsync(ConnectionContext connection)
        {
            await called.Accept(Enum.Parse<SiloPort>(port))(static async accepted =>
                await accepted.Transport.Output.WriteAsync((await accepted.Transport.Input.ReadAsync()).Buffer.First))(connection);
            await CloseAsync(connection);
        }
    }

    [Fact]
    public async Task Who_is_encrypted_and_then_says_nothing_is_not_kept()
    {
        using var caller = ConnectionSecurity.OfClient(
            OptionsWith(certificates.OfClient("ann")), time, metrics, NullLoggerFactory.Instance);
        var (near, far) = Connect();
        var encrypted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var accepting = silo.Accept(SiloPort.Gateway)(static _ => throw new InvalidOperationException("it said nothing"))(far);
        var calling = caller.OpenToOwnCluster()(async connection =>
        {
            encrypted.SetResult();
            await connection.Transport.Input.ReadAsync();
        })(near);
        await encrypted.Task.WaitAsync(Patience);
        while (!accepting.IsCompleted)
        {
            // The silo may still be busy with the end of the handshake, so its patience begins later.
            time.Advance(FirstBytes.Patience);
            await Task.WhenAny(accepting, Task.Delay(10));
        }

        await accepting;
        await CloseAsync(far);
        await calling.WaitAsync(Patience);
    }

    [Fact]
    public async Task Strangers_cannot_begin_any_number_of_connections()
    {
        var accept = silo.Accept(SiloPort.Gateway)(static _ => Task.CompletedTask);
        var silent = Enumerable.Range(0, HandshakeLimit.MostOfAddress).Select(_ => accept(Connect().Far)).ToArray();
        foreach (var certificate in new[] { certificates.OfClient("ann"), null })
        {
            // With and without TLS.
            using var caller = ConnectionSecurity.OfClient(OptionsWith(certificate), time, metrics, NullLoggerFactory.Instance);
            var (near, far) = Connect();
            var refusing = accept(far);
            var refused = await Assert.ThrowsAsync<TlsException>(() => caller.OpenToOwnCluster()(GreetAsync)(near).WaitAsync(Patience));
            Assert.Equal("it refuses this connection: too many connections begin there at the same time", refused.Message);
            Assert.False(refused.IsMistake);
            await CloseAsync(near);
            await refusing.WaitAsync(Patience);
        }

        // Not even those who do not listen are kept.
        var deaf = accept(Connect().Far);
        time.Advance(TimeSpan.FromSeconds(1));
        await deaf.WaitAsync(Patience);
        Assert.All(silent, static one => Assert.False(one.IsCompleted));
        time.Advance(FirstBytes.Patience);
        await Task.WhenAll(silent).WaitAsync(Patience);
        Assert.False(accept(Connect().Far).IsCompleted);
    }

    private static async Task GreetAsync(ConnectionContext connection)
    {
        await connection.Transport.Output.WriteAsync(Encoding.UTF8.GetBytes("hello"));
        await connection.Transport.Input.ReadAsync();
    }

    private static async Task CloseAsync(ConnectionContext connection)
    {
        await connection.Transport.Input.CompleteAsync();
        await connection.Transport.Output.CompleteAsync();
    }

    private static (ConnectionContext Near, ConnectionContext Far) Connect()
    {
        var (there, back) = (new Pipe(), new Pipe());
        var address = new IPEndPoint(IPAddress.Loopback, 1);
        return (
            new DefaultConnectionContext("near") { Transport = new Pipes(back.Reader, there.Writer), RemoteEndPoint = address },
            new DefaultConnectionContext("far") { Transport = new Pipes(there.Reader, back.Writer), RemoteEndPoint = address });
    }

    private MultiDcTopologyOptions OptionsWith(string? certificate, string east = "east")
    {
        var options = new MultiDcTopologyOptions { Datacenter = east };
        options.Datacenters.Add(new() { Name = east, Gateways = ["127.0.0.1:1"] });
        options.Datacenters.Add(new() { Name = "west", Gateways = ["127.0.0.1:2"] });
        if (certificate is not null)
        {
            certificates.Configure(options.Tls, certificate);
        }

        return options;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using MultiDc.Grains;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>Opens one new connection, as a restarted silo would, and closes it again. Each method returns null if that works.</summary>
internal sealed class ProbeDialer(
    string system, ConnectionSecurity security, SiloAuthenticator gate, INameResolver names, TimeProvider time)
{
    /// <summary>As long as the other end waits for a handshake.</summary>
    public static readonly TimeSpan Patience = FirstBytes.Patience;

    private const int MaxAddresses = 8;

    // With TLS 1.3, a caller learns only after the handshake that its certificate is refused.
    private static readonly TimeSpan RefusalPatience = TimeSpan.FromSeconds(2);

    /// <summary>True if this silo opens its connections with TLS.</summary>
    public bool Encrypts => security.Dials;

    /// <summary>Resolves a gateway's name again, and tests its addresses.</summary>
    /// <param name="datacenter">Whose gateway it is.</param>
    /// <param name="gateway">As in the options.</param>
    /// <param name="openSilo">The silo of the open connection. Null if the silos there cannot be asked who they are.</param>
    /// <param name="stopping">Ends the test.</param>
    public async Task<ProbeFailure?> TestGatewayAsync(
        DatacenterOptions datacenter, string gateway, SiloAddress? openSilo, CancellationToken stopping)
    {
        if (!TopologyValidation.TryParseGateway(gateway, out var host, out var port))
        {
            throw new ArgumentException($"gateway '{gateway}' is not of the form host:port", nameof(gateway));
        }

        IPAddress[] addresses;
        try
        {
            addresses = IPAddress.TryParse(host, out var literal)
                ? [literal]
                : await names.ResolveAsync(host).WaitAsync(Patience, time, stopping);
        }
        catch (Exception exception) when (exception is SocketException or TimeoutException)
        {
            var reason = exception is TimeoutException ? "no name server answers" : exception.Message;
            return new(LinkFault.Dns, $"the name {host} cannot be resolved: {reason}");
        }

        if (addresses.Length == 0)
        {
            return new(LinkFault.Dns, $"the name {host} has no address");
        }

        // If a name has many addresses, later probes try the others.
        var chosen = addresses.Shuffle().Take(MaxAddresses);
        var tests = chosen.Select(address => TestAsync(new(address, port), datacenter, openSilo, tellsRefusal: true, stopping));
        return ProbeFailure.OfAddresses(await Task.WhenAll(tests));
    }

    /// <summary>Tests the silo port of a member of this silo's own Orleans cluster.</summary>
    public Task<ProbeFailure?> TestMemberAsync(SiloAddress member, CancellationToken stopping) =>
        TestAsync(member.Endpoint, null, null, tellsRefusal: true, stopping);

    /// <summary>Tests the address of a discovered silo. It may belong to another silo here, whose certificate is not at fault.</summary>
    public Task<ProbeFailure?> TestDiscoveredAsync(DatacenterOptions datacenter, SiloGateway silo, CancellationToken stopping) =>
        TestAsync(silo.Endpoint, datacenter, silo.Silo, tellsRefusal: false, stopping);

    private async Task<ProbeFailure?> TestAsync(
        IPEndPoint endpoint, DatacenterOptions? datacenter, SiloAddress? openSilo, bool tellsRefusal, CancellationToken stopping)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, stopping);
        try
        {
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(endpoint, either.Token);
            await using var plain = new NetworkStream(socket);
            await using var stream = await security.EncryptAsync(plain, datacenter, tellsRefusal, either.Token);
            if (datacenter is not null && openSilo is not null)
            {
                return await IdentifyAsync(stream, datacenter, openSilo.ToParsableString(), either.Token);
            }

            if (Encrypts)
            {
                await AwaitRefusalAsync(stream, either.Token);
            }

            return null;
        }
        catch (TlsException exception)
        {
            return new(exception.IsMistake ? LinkFault.Certificate : LinkFault.Network, exception.Message);
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return new(LinkFault.Network, $"no answer from {endpoint} within {Patience.TotalSeconds:0} s");
        }
        catch (SocketException exception)
        {
            return new(LinkFault.Network, $"{LinkTrouble.Of(exception).Text} at {endpoint}");
        }
        catch (IOException)
        {
            return new(LinkFault.Network, $"{endpoint} closed the connection, as a load balancer does that cannot reach a silo");
        }
        catch (Exception exception) when (exception is AuthenticationException or InvalidDataException)
        {
            // A silo that has no time for a handshake says so without encryption, so this need not be a mistake.
            return new(LinkFault.Network, $"unexpected answer from {endpoint}: {exception.GetBaseException().Message.TrimEnd('.')}");
        }
    }

    private static Stream WatchForRefusal(Stream stream) =>
        new NoticeReader(PipeReader.Create(stream, new(leaveOpen: true))).AsStream();

    private async Task<ProbeFailure?> IdentifyAsync(
        Stream stream, DatacenterOptions datacenter, string openSilo, CancellationToken cancellationToken)
    {
        var challenge = Guid.NewGuid();
        await stream.WriteAsync(ProbeWire.Encode(new ProbeRequest(challenge, openSilo)), cancellationToken);
        await using var input = WatchForRefusal(stream);
        var answer = await ProbeWire.ReadAnswerAsync(input, cancellationToken);
        var hasSameKey = gate.IsProof(answer.Proof, new(answer.Datacenter), challenge);
        return ProbeFailure.Of(answer, system, datacenter.OrleansClusterId ?? datacenter.Name, openSilo, hasSameKey);
    }

    // A silo that accepts the certificate waits for the caller's first bytes, and logs nothing if none come.
    private async Task AwaitRefusalAsync(Stream stream, CancellationToken cancellationToken)
    {
        using var patience = new CancellationTokenSource(RefusalPatience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        await using var input = WatchForRefusal(stream);
        try
        {
            await input.ReadExactlyAsync(new byte[1], either.Token);
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            return;
        }

        throw new InvalidDataException("the other end is not a MultiDc silo");
    }
}

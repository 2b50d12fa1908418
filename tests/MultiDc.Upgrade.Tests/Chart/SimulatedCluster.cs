using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>
/// A control plane whose pods do not run. The API server sends its connections to pods through a tunnel, at the end of which this class
/// answers for their web ports.
/// </summary>
public sealed class SimulatedCluster : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly Socket tunnel = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly CancellationTokenSource stop = new();
    private Task serving = Task.CompletedTask;

    public SimulatedCluster()
    {
        var configuration = folder.File("egress.yaml", $$"""
            apiVersion: apiserver.k8s.io/v1beta1
            kind: EgressSelectorConfiguration
            egressSelections:
              - name: cluster
                connection: { proxyProtocol: HTTPConnect, transport: { uds: { udsName: "{{folder.File("tunnel")}}" } } }
            """);
        Plane = new() { ServerOptions = ["--egress-selector-config-file", configuration] };
    }

    internal ControlPlane Plane { get; }

    /// <summary>What every web port answers. Null if the API server cannot reach them.</summary>
    internal (HttpStatusCode Status, string Text)? Answer { get; set; }

    public Task InitializeAsync()
    {
        tunnel.Bind(new UnixDomainSocketEndPoint(folder.File("tunnel")));
        tunnel.Listen();
        serving = Task.Run(ServeAsync);
        return Plane.InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        await Plane.DisposeAsync();
        await stop.CancelAsync();
        await serving;
    }

    public void Dispose()
    {
        Plane.Dispose();
        tunnel.Dispose();
        stop.Dispose();
        folder.Dispose();
    }

    private async Task ServeAsync()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=silo", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await using var connection = new NetworkStream(await tunnel.AcceptAsync(stop.Token), ownsSocket: true);
                await AnswerAsync(connection, certificate);
            }
            catch (Exception exception) when (exception is IOException or OperationCanceledException)
            {
                // A test has stopped its script during a request, or all tests are over.
            }
        }
    }

    private async Task AnswerAsync(Stream connection, X509Certificate2 certificate)
    {
        if (Answer is not var (status, text))
        {
            await ReplyAsync(connection, "502 Bad Gateway\r\n\r\n");
            return;
        }

        await ReplyAsync(connection, "200 OK\r\n\r\n");
        await using var tls = new SslStream(connection);
        await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = certificate }, stop.Token);
        await ReplyAsync(
            tls, $"{(int)status} {status}\r\nContent-Type: text/plain\r\nContent-Length: {text.Length}\r\nConnection: close\r\n\r\n{text}");
    }

    private async Task ReplyAsync(Stream connection, string reply)
    {
        using var request = new StreamReader(connection, leaveOpen: true);
        while (await request.ReadLineAsync(stop.Token) is { Length: > 0 })
        {
            // The reply does not depend on the request.
        }

        await connection.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {reply}"), stop.Token);
    }
}

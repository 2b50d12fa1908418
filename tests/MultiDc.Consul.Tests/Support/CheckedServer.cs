using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace MultiDc.Consul.Tests.Support;

/// <summary>What HTTP and TCP checks look at. It answers with the status that the test sets. Its redirects lead to itself.</summary>
internal sealed class CheckedServer : IAsyncDisposable
{
    private readonly WebApplication app;
    private int connections;
    private string? serverName;

    private CheckedServer(X509Certificate2? certificate)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen =>
        {
            listen.Use(next => connection =>
            {
                Interlocked.Increment(ref connections);
                return next(connection);
            });
            _ = certificate is null ? listen : listen.UseHttps(new HttpsConnectionAdapterOptions
            {
                ServerCertificateSelector = (_, name) =>
                {
                    serverName = name;
                    return certificate;
                },
            });
        }));
        app = builder.Build();
        app.Run(async context =>
        {
            var request = context.Request;
            Names = $"{serverName} {request.Host.Host}";
            using var body = new StreamReader(request.Body);
            Requests.Enqueue($"{request.Method} {request.Path} {request.Headers["X-Probe"]} {await body.ReadToEndAsync()}".TrimEnd());
            context.Response.StatusCode = request.Path == "/moved" ? 200 : Status;
            context.Response.Headers.Location = "/moved";
        });
    }

    public int Port => new Uri(app.Urls.Single()).Port;

    public string Url => $"http://127.0.0.1:{Port}/health";

    public int Status { get; set; } = 200;

    /// <summary>Of the last request: the name in the handshake, and that in the header Host.</summary>
    public string? Names { get; private set; }

    public int Connections => Volatile.Read(ref connections);

    public ConcurrentQueue<string> Requests { get; } = new();

    public static async Task<CheckedServer> StartAsync(X509Certificate2? certificate = null)
    {
        var server = new CheckedServer(certificate);
        await server.app.StartAsync();
        return server;
    }

    public async ValueTask DisposeAsync()
    {
        await app.StopAsync();
        await app.DisposeAsync();
    }
}

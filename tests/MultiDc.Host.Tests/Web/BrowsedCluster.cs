using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Host.Web;
using MultiDc.Ring;
using MultiDc.Server.Hosting;
using Orleans.Configuration;

namespace MultiDc.Host.Tests.Web;

/// <summary>Three datacenters that enforce rights, and the web face of the first one.</summary>
public sealed class BrowsedCluster : IAsyncLifetime
{
    private WebFace face = null!;

    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public IMultiDcClient Client => Cluster.Client;

    internal ConsoleVisitor Administrator { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Cluster = await MultiDcTestCluster.StartAsync(new()
        {
            UseTls = true,
            ShardCount = 3,
            ConfigureSiloOptions = static options =>
            {
                options.Keyspaces.Add(new() { Name = "consul", ShardCount = 1 });
                options.Keyspaces.Add(new() { Name = "payroll", ShardCount = 1 });
            },
            ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromMinutes(1),

            // No silo crashes here. One whose TLS handshakes are slow must not be declared dead.
            ConfigureSilo = static silo => silo.Services
                .Configure<ClusterMembershipOptions>(static membership => membership.NumMissedProbesLimit = 100)
                .Configure<ConnectionOptions>(static connection => connection.OpenConnectionTimeout = TimeSpan.FromMinutes(1)),
        });
        var silo = Cluster.Silos[0].Services;
        face = await WebFace.StartAsync(
            new() { Address = "127.0.0.1:0" }, silo.GetRequiredService<IOptions<MultiDcOptions>>().Value, silo, default);
        Administrator = new(new(face.Address!), Cluster.Certificates!.Administrator);
        await ConsoleVisitor.UntilAsync(
            () => Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")), static result => result is Applied);
        await ConsoleVisitor.UntilAsync(
            () => Administrator.GetAsync("api/data/keyspaces"), static all => all["keyspaces"]!.AsArray().Count == 4);
    }

    public async Task DisposeAsync()
    {
        Administrator.Dispose();
        await face.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    internal ConsoleVisitor Stranger() => new(new(face.Address!), null);

    internal async Task<ConsoleVisitor> AddReaderAsync(string name, string keyspace, string prefix) =>
        new(new(face.Address!), await Cluster.AddUserAsync(name, keyspace, prefix, AccessRight.Read));
}

/// <summary>A browser with a user's certificate.</summary>
internal sealed class ConsoleVisitor : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public ConsoleVisitor(Uri address, TestUser? user)
    {
        var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback =
            static (_, shown, _, _) => ((X509Certificate2)shown!).MatchesHostname("dc1.dc.multidc");
        handler.SslOptions.ClientCertificateContext = user is null ? null
            : SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(user.CertificateFile), null, offline: true);
        Http = new(handler) { BaseAddress = address };
    }

    public HttpClient Http { get; }

    public static Task<T> UntilAsync<T>(Func<Task<T>> look, Func<T, bool> good) =>
        Testing.Cluster.Poll.UntilAsync("the console's answer", look, good, static seen => $"{seen}", Patience);

    public void Dispose() => Http.Dispose();

    public async Task<JsonNode> GetAsync(string path) => (await Http.GetFromJsonAsync<JsonNode>(path))!;

    /// <summary>Sends a request once.</summary>
    public Task<HttpResponseMessage> SendOnceAsync(string path, object request) =>
        Http.SendAsync(new(HttpMethod.Post, path) { Content = JsonContent.Create(request) }, HttpCompletionOption.ResponseHeadersRead);

    /// <summary>Sends it again while a slow machine makes a shard late.</summary>
    public Task<HttpResponseMessage> SendAsync(string path, object request) => UntilAsync(
        () => SendOnceAsync(path, request),
        static answer => answer.StatusCode is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests));

    public async Task<JsonNode> AskAsync(string path, object request, HttpStatusCode status = HttpStatusCode.OK)
    {
        using var answer = await SendAsync(path, request);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.StatusCode == status, $"{path} {request}: {answer.StatusCode} {text}");
        Assert.Equal("application/json", answer.Content.Headers.ContentType?.MediaType);
        Assert.Equal("nosniff", answer.Headers.GetValues("X-Content-Type-Options").Single());
        Assert.DoesNotContain("<", text, StringComparison.Ordinal);
        return JsonNode.Parse(text)!;
    }

    /// <summary>The rows of all pages.</summary>
    public async Task<List<JsonNode>> ListAsync(string path, string field, Func<string?, object> requestAfter)
    {
        var (rows, cursors) = (new List<JsonNode>(), new HashSet<string?>());
        string? next = null;
        do
        {
            var page = await AskAsync(path, requestAfter(next));
            rows.AddRange(page[field]!.AsArray()!);
            next = (string?)page["next"];
            Assert.True(cursors.Add(next), $"a page comes again: {page}");
        }
        while (next is not null);
        return rows;
    }

    /// <summary>Returns when the watch stands.</summary>
    public async Task<IAsyncEnumerable<JsonNode>> WatchAsync(string keyspace, string prefix)
    {
        var answer = await SendAsync("api/data/changes", new { keyspace, prefix = new { text = prefix } });
        Assert.Equal("text/event-stream", answer.Content.Headers.ContentType?.MediaType);
        return ReadAsync();

        async IAsyncEnumerable<JsonNode> ReadAsync()
        {
            using var patience = new CancellationTokenSource(Patience);
            using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync());
            while (await lines.ReadLineAsync(patience.Token) is { } line)
            {
                if (line.Length > 0)
                {
                    yield return JsonNode.Parse(line["data: ".Length..])!;
                }
            }
        }
    }
}

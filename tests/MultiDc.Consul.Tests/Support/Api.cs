using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MultiDc.Consul.Tests.Support;

/// <summary>Calls Consul's API over HTTP. It sends request targets exactly as they are written, and follows no redirects.</summary>
internal sealed record Api(string Address)
{
    private static readonly UriCreationOptions Raw = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private static readonly HttpClient Shared =
        new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false }) { Timeout = TimeSpan.FromMinutes(3) };

    public HttpClient Http { get; init; } = Shared;

    private (string Name, string Value)[] Headers { get; init; } = [];

    /// <summary>For a gateway that listens for HTTP/2 only. A hundred requests share a connection.</summary>
    public static HttpClient CreateHttp2Client() => new(new SocketsHttpHandler { EnableMultipleHttp2Connections = true, UseProxy = false })
    {
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>As another host: its connections come from <c>127.0.0.NUMBER</c>.</summary>
    public Api From(byte number) => this with
    {
        Http = new(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (context, stop) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(new IPAddress([127, 0, 0, number]), 0));
                await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, stop);
                return new NetworkStream(socket, ownsSocket: true);
            },
        }),
    };

    public Api With(string header, string value) => this with { Headers = [.. Headers, (header, value)] };

    public Api WithToken(string token) => With("X-Consul-Token", token);

    public Task<Answer> GetAsync(string target) => SendAsync("GET", target);

    public Task<Answer> PutAsync(string target, string? body = null) => SendAsync("PUT", target, body);

    public Task<Answer> DeleteAsync(string target) => SendAsync("DELETE", target);

    /// <summary>A PUT that prepares a test, and so must succeed.</summary>
    public async Task<Answer> GivenAsync(string target, string? body = null)
    {
        var answer = await PutAsync(target, body);
        Assert.True(answer is { Status: 200, Text: not "false" }, $"PUT {target}: {answer}");
        return answer;
    }

    public Task<Answer> RegisterAsync(string json) => GivenAsync("/v1/agent/service/register", json);

    public async Task<string> CreateSessionAsync(string? json = null) => (await GivenAsync("/v1/session/create", json))["ID"];

    /// <summary>Reads until the members at <paramref name="paths"/> look like <paramref name="pattern"/>.</summary>
    public Task<Answer> UntilAsync(string target, string paths, string pattern) =>
        Wait.UntilAsync($"{target} has {paths}: {pattern}", () => GetAsync(target), answer => Like.Matches(pattern, answer.Pick(paths)));

    public Task<Answer> SendAsync(string method, string target, string? body = null) =>
        SendContentAsync(method, target, body is null ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body)));

    public async Task<Answer> SendContentAsync(string method, string target, HttpContent? content)
    {
        using var request = new HttpRequestMessage(new(method), new Uri(Address + target, Raw))
        {
            Content = content,
            Version = Http.DefaultRequestVersion,
            VersionPolicy = Http.DefaultVersionPolicy,
        };
        foreach (var (name, value) in Headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using var response = await Http.SendAsync(request);
        var headers = response.Headers.Concat(response.Content.Headers)
            .ToDictionary(static header => header.Key, static header => string.Join(',', header.Value), StringComparer.OrdinalIgnoreCase);
        return new((int)response.StatusCode, headers, await response.Content.ReadAsByteArrayAsync());
    }
}

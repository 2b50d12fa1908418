using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MultiDc.Testing;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Passes requests on to a <see cref="BucketServer"/>. Each of its faults meets one request.</summary>
internal sealed class FaultyProxy(int target) : IAsyncDisposable
{
    private readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
    private WebApplication? server;

    /// <summary>Gets the request, and what passes it on and returns the body of the answer.</summary>
    public delegate Task Fault(HttpContext context, Func<Task<byte[]>> forward);

    public int Port { get; } = TestPorts.Next();

    public ConcurrentQueue<Fault> Faults { get; } = [];

    public ConcurrentQueue<(string Method, string Path, string? Md5)> Requests { get; } = [];

    /// <summary>Like the real services, it repeats a secret.</summary>
    public static Fault Error(int status, string code) => (context, _) =>
    {
        (context.Response.StatusCode, context.Response.ContentType) = (status, "application/xml");
        context.Response.Headers["x-ms-error-code"] = code;
        return context.Response.WriteAsync($"<Error><Code>{code}</Code><Message>{BucketServer.Secret}</Message></Error>");
    };

    public static async Task LoseAnswerAsync(HttpContext context, Func<Task<byte[]>> forward)
    {
        await forward();
        context.Abort();
    }

    public static async Task CutBodyAsync(HttpContext context, Func<Task<byte[]>> forward)
    {
        var body = await forward();
        await context.Response.Body.WriteAsync(body.AsMemory(0, body.Length / 2));
    }

    public Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls($"http://127.0.0.1:{Port}");
        server = builder.Build();
        server.Run(ServeAsync);
        return server.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await (server?.DisposeAsync() ?? default);
        http.Dispose();
    }

    private async Task ServeAsync(HttpContext context)
    {
        using var sent = new MemoryStream();
        await context.Request.Body.CopyToAsync(sent);
        Requests.Enqueue((context.Request.Method, context.Request.Path, context.Request.Headers.ContentMD5));
        if (Faults.TryDequeue(out var fault))
        {
            await fault(context, () => ForwardAsync(context, sent.ToArray()));
        }
        else if (await ForwardAsync(context, sent.ToArray()) is [_, ..] body)
        {
            await context.Response.Body.WriteAsync(body);
        }
    }

    // Path and headers stay as they are, because they are signed.
    private async Task<byte[]> ForwardAsync(HttpContext context, byte[] sent)
    {
        using var request = new HttpRequestMessage(
            new(context.Request.Method),
            $"http://127.0.0.1:{target}{context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget}");
        request.Content = new ByteArrayContent(sent);
        foreach (var (name, value) in context.Request.Headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, $"{value}")
                || request.Content.Headers.TryAddWithoutValidation(name, $"{value}"));
        }

        using var response = await http.SendAsync(request);
        var body = await response.Content.ReadAsByteArrayAsync();
        foreach (var (name, values) in response.Headers.Concat(response.Content.Headers)
            .Where(static one => one.Key != "Transfer-Encoding"))
        {
            context.Response.Headers[name] = values.ToArray();
        }

        (context.Response.StatusCode, context.Response.ContentLength) = ((int)response.StatusCode, body.Length);
        return body;
    }
}

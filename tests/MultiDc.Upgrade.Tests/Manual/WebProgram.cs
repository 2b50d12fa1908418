using System.Text;
using MultiDc.Trials.Launching;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>A running web application of the manual, in the folder of its assembly.</summary>
internal sealed class WebProgram : IAsyncDisposable
{
    private readonly RunningProcess process;
    private readonly HttpClient http;

    private WebProgram(string assembly, string[] arguments)
    {
        var address = $"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}";
        process = new TestProcess("dotnet", [assembly, .. arguments, "--urls", address])
        {
            Folder = Path.GetDirectoryName(assembly)!,
            Limit = Until.Limit,
        }.Start();
        http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(address) };
    }

    /// <summary>Returns when the application serves requests.</summary>
    public static async Task<WebProgram> StartAsync(string assembly, params string[] arguments)
    {
        var program = new WebProgram(assembly, arguments);
        try
        {
            await program.process.WaitForLineAsync("Application started");
            return program;
        }
        catch
        {
            await program.DisposeAsync();
            throw;
        }
    }

    /// <summary>Sends one request, and returns whether it succeeded, and the body or the reason for the failure.</summary>
    public async Task<(bool IsSuccess, string Text)> SendAsync(HttpMethod method, string path, string? json = null)
    {
        try
        {
            using var request = new HttpRequestMessage(method, path);
            if (json is not null)
            {
                // With this key, the sample shop applies a repeated request once.
                request.Headers.Add("Idempotency-Key", "the-only-request");
                request.Content = new StringContent(json, Encoding.UTF8, "application/json");
            }

            using var response = await http.SendAsync(request);
            return response.IsSuccessStatusCode
                ? (true, (await response.Content.ReadAsStringAsync()).Trim())
                : (false, $"status {response.StatusCode}");
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return (false, exception.Message);
        }
    }

    /// <summary>Repeats a request, as the pages tell their readers to, until its answer begins with the expected text.</summary>
    public Task ExpectAsync(HttpMethod method, string path, string expected, string? json = null) => Until.SeenAsync(
        () => SendAsync(method, path, json),
        answer => answer.IsSuccess && answer.Text.StartsWith(expected, StringComparison.Ordinal),
        $"{method} {path} answers '{expected}'");

    public void Kill() => process.Kill();

    /// <summary>Stops the application gracefully.</summary>
    public async Task StopAsync()
    {
        await process.SignalAsync("TERM");
        (await process.WaitForExitAsync()).EnsureSuccess();
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        http.Dispose();
    }
}

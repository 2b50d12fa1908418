using System.Net.Http.Json;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.Testing;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>The process of <c>MultiDc.EndToEnd.Application</c> in one datacenter. It is an Orleans cluster of its own.</summary>
internal sealed class ApplicationProcess(SizedSystem system, string datacenter, string? cluster = null) : IAsyncDisposable
{
    private const string Announcement = "serves on ";

    private static readonly string Program =
        Repository.PathOf("tests", "MultiDc.EndToEnd.Application", "bin", Configuration, "net11.0", "MultiDc.EndToEnd.Application.dll");

    private readonly HttpClient http = new(new SocketsHttpHandler { UseCookies = false, UseProxy = false });
    private readonly int siloPort = TestPorts.Next();
    private readonly List<RunningProcess> processes = [];
    private volatile Uri? address;

    public string Datacenter => datacenter;

    public Dictionary<string, string?> Environment { get; init; } = [];

    /// <summary>The process that was started last.</summary>
    public RunningProcess Process => processes[^1];

    public bool IsServing => address is not null;

    /// <summary>How often it was started.</summary>
    public int Starts => processes.Count;

    /// <summary>What all its processes have logged.</summary>
    public IEnumerable<string> Log => processes.SelectMany(static process => process.Lines);

    private static string Configuration => new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    public async Task StartAsync()
    {
        var start = new TestProcess(
            "dotnet", Program, system.ClientConfigurationOf(datacenter), cluster ?? datacenter, $"127.0.0.1:{siloPort}")
        {
            Environment = Environment,
        };

        // A busy machine needs more than the default. Orleans gives up on a call after 30 seconds.
        start.Environment["MultiDc__DefaultTimeout"] = "00:00:25";
        var process = start.Start();
        processes.Add(process);
        var line = await process.WaitForLineAsync(Announcement);
        address = new(line[Announcement.Length..]);
        system.Tell($"the application in {datacenter} serves");
    }

    public async Task KillAsync()
    {
        address = null;
        processes[^1].Kill();
        await processes[^1].WaitForExitAsync();
    }

    public async Task StopAsync()
    {
        address = null;
        Process.CloseInput();
        (await Process.WaitForExitAsync()).EnsureSuccess();
    }

    /// <summary>Sends a request once.</summary>
    /// <returns>Null if it has failed, which a kill or a busy machine can cause.</returns>
    public async Task<HttpResponseMessage?> TrySendAsync(HttpMethod method, string path, string? cookie = null)
    {
        if (address is not { } root)
        {
            return null;
        }

        using var request = new HttpRequestMessage(method, new Uri(root, path));
        if (cookie is not null)
        {
            request.Headers.Add("Cookie", cookie);
        }

        try
        {
            var response = await http.SendAsync(request);
            if (response.IsSuccessStatusCode)
            {
                return response;
            }

            response.Dispose();
            return null;
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            system.Tell($"{method} {path} in {datacenter} has no response: {exception.Message}");
            return null;
        }
    }

    /// <summary>Repeats a POST until it succeeds.</summary>
    public async Task PostAsync(string path)
    {
        using var response = await SendAsync(HttpMethod.Post, path, cookie: null);
    }

    /// <summary>Repeats a GET until it succeeds.</summary>
    public async Task<T> GetAsync<T>(string path, string? cookie = null)
    {
        using var response = await SendAsync(HttpMethod.Get, path, cookie);
        return (await response.Content.ReadFromJsonAsync<T>())!;
    }

    public async ValueTask DisposeAsync()
    {
        address = null;
        foreach (var process in processes)
        {
            await process.DisposeAsync();
        }

        http.Dispose();
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string? cookie) => (await Until.SeenAsync(
        $"{method} {path} succeeds in {datacenter}", () => TrySendAsync(method, path, cookie), static response => response is not null))!;
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;

namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>Devices that report without a pause, and what they were told. Datacenters have the numbers 1 to 3.</summary>
internal sealed class FleetLoad : IAsyncDisposable
{
    private readonly HttpClient http = new();
    private readonly CancellationTokenSource stop = new();
    private readonly List<Task> senders = [];

    public ConcurrentQueue<SentReport> Sent { get; } = new();

    /// <summary>Reports to one datacenter. When nothing listens there any more, it goes on with the other.</summary>
    public void Start(string device, int datacenter, int other) => senders.Add(Task.Run(async () =>
    {
        while (!stop.IsCancellationRequested)
        {
            var sentAt = Stopwatch.GetTimestamp();
            try
            {
                using var answer = await http.PostAsJsonAsync(UrlOf(datacenter, "reports"), new { device, celsius = 20 });
                var reports = answer.IsSuccessStatusCode ? (await answer.Content.ReadFromJsonAsync<FleetDevice>())!.Reports : 0;
                Sent.Enqueue(new(device, datacenter, sentAt, Stopwatch.GetTimestamp(), answer.StatusCode, reports));
            }
            catch (HttpRequestException)
            {
                Sent.Enqueue(new(device, datacenter, sentAt, Stopwatch.GetTimestamp(), Status: null, Reports: 0));
                datacenter = other;
            }

            await Task.Delay(50);
        }
    }));

    /// <summary>Null if the datacenter cannot tell now.</summary>
    public async Task<FleetDevice?> ReadAsync(int datacenter, string device)
    {
        using var answer = await http.GetAsync(UrlOf(datacenter, $"devices/{device}"));
        return answer.IsSuccessStatusCode ? await answer.Content.ReadFromJsonAsync<FleetDevice>() : null;
    }

    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(senders);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        stop.Dispose();
        http.Dispose();
    }

    private static Uri UrlOf(int datacenter, string path) => new($"http://127.0.0.1:508{datacenter}/{path}");
}

/// <summary>A report and its answer. Without a status, no answer came. <c>Reports</c> is the count in the answer.</summary>
internal sealed record SentReport(string Device, int Datacenter, long SentAt, long AnsweredAt, HttpStatusCode? Status, long Reports)
{
    public bool IsAcknowledged => Status == HttpStatusCode.OK;

    public bool IsRefused => Status == HttpStatusCode.Conflict;
}

/// <summary>What the fleet tells of a device.</summary>
internal sealed record FleetDevice(long Reports, bool IsSilent);

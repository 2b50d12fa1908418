using System.Diagnostics.Metrics;

namespace MultiDc.Consul.Basics;

/// <summary>The metrics of Consul's API.</summary>
internal sealed class ConsulMetrics : IDisposable
{
    private readonly Meter meter;
    private readonly Counter<long> requests;
    private readonly Counter<long> checks;

    public ConsulMetrics(IMeterFactory? meters, Func<long> blockingQueries, Func<long> requestBytes, Func<long> registryBytes)
    {
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        requests = meter.CreateCounter<long>("multidc.consul.requests", "{request}", "Requests to Consul's API, by status code.");
        checks = meter.CreateCounter<long>("multidc.consul.checks", "{check}", "HTTP and TCP checks of services, by status.");
        meter.CreateObservableGauge("multidc.consul.blocking_queries", blockingQueries, "{query}",
            "Blocking Consul queries that are waiting.");
        meter.CreateObservableGauge("multidc.consul.request_memory", requestBytes, "By", "Memory held by running Consul API requests.");
        meter.CreateObservableGauge("multidc.consul.registry_memory", registryBytes, "By", "The size of all services and their checks.");
    }

    public void CountRequest(int status) => requests.Add(1, new KeyValuePair<string, object?>("status", status));

    public void CountCheck(string status) => checks.Add(1, new KeyValuePair<string, object?>("status", status));

    public void Dispose() => meter.Dispose();
}

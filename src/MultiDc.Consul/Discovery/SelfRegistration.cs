using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Discovery;

/// <summary>
/// Keeps the application registered. Each heartbeat writes the registration and the result of its health checks, both with a time to live.
/// So it needs no gateway, only the right to write its own service, and it returns by itself after a cut or a restore.
/// </summary>
internal sealed partial class SelfRegistration(
    string name, MultiDcServiceOptions options, Store store, TimeProvider time, IServiceProvider services, HealthCheckService health,
    ILogger<SelfRegistration> logger) : IHostedLifecycleService, IDisposable
{
    public const string HttpsPort = "https_port";

    // How long a dead instance is still listed, as critical.
    private static readonly TimeSpan ListedAfterDeath = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource stopping = new();
    private readonly KeyspaceCheck keyspace = new(store);
    private Registration? registration;
    private Task beating = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The server listens by now.
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        registration = Describe();
        try
        {
            _ = registration.ToBytes();
        }
        catch (RefusedException refusal)
        {
            throw new InvalidOperationException($"service '{name}' cannot be registered: {refusal.Message}", refusal);
        }

        beating = Task.Run(() => BeatAsync(registration), CancellationToken.None);
        return Task.CompletedTask;
    }

    // The server still serves, so callers lose nothing until they learn of it.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync();
        await beating;
        if (Interlocked.Exchange(ref registration, null) is { Key: var key, Checks: [var check] })
        {
            try
            {
                await store.CommitAsync([], [StoredKeys.Delete(key), StoredKeys.Delete(StoredKeys.OfResult(key, check.Id))]);
            }
            catch (Exception exception) when (exception is RefusedException or ObjectDisposedException)
            {
                LogNotDeregistered(logger, name, options.TimeToLive, exception.Message);
            }
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => stopping.Cancel();

    private async Task BeatAsync(Registration own)
    {
        using var timer = new PeriodicTimer(options.TimeToLive / 3, time);
        await using var stop = stopping.Token.Register(timer.Dispose);
        bool? isRegistered = null;
        do
        {
            try
            {
                if (isRegistered != true)
                {
                    await keyspace.RequireAsync(stopping.Token);
                    registration = own = await WithWritableKeyAsync(own);
                }

                var put = new ExpiringPutOperation(StoredKeys.Bytes(own.Key), own.ToBytes(), new(options.TimeToLive + ListedAfterDeath));
                await store.CommitAsync([], [put, (await CheckAsync()).Put(own.Key, own.Checks[0].Id, options.TimeToLive)]);
                if (isRegistered != true)
                {
                    isRegistered = true;
                    LogRegistered(logger, own.Id, name, own.Datacenter);
                }
            }
            catch (Exception exception)
            {
                if (isRegistered != false && !stopping.IsCancellationRequested)
                {
                    isRegistered = false;
                    LogNotRegistered(logger, name, exception.Message);
                }
            }
        }
        while (await timer.WaitForNextTickAsync(CancellationToken.None));
    }

    // A right may be on just the key that 0.3.0 has stored.
    private async Task<Registration> WithWritableKeyAsync(Registration own)
    {
        var (former, rights) = (own with { Node = own.Datacenter }, own.IsOfHost ? await store.FindOwnRightsAsync() : Rights.OfAnybody);
        return !rights.Has(Access.AccessRight.Write, own.Key) && rights.Has(Access.AccessRight.Write, former.Key) ? former : own;
    }

    // Only the names of checks: their descriptions may have secrets, or change all the time.
    private async Task<CheckResult> CheckAsync()
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        try
        {
            var report = await health.CheckHealthAsync(ended.Token).WaitAsync(options.TimeToLive / 2, time, stopping.Token);
            var failed = report.Entries.Where(static one => one.Value.Status != HealthStatus.Healthy);
            var status = report.Status == HealthStatus.Healthy ? CheckStatus.Passing
                : report.Status == HealthStatus.Degraded ? CheckStatus.Warning
                : CheckStatus.Critical;
            return CheckResult.Of(status, string.Join(", ", failed.Select(static one => $"{one.Key}: {one.Value.Status}")));
        }
        catch (TimeoutException)
        {
            await ended.CancelAsync();
            return new(CheckStatus.Critical, $"the health checks did not end within {GoDuration.Format(options.TimeToLive / 2)}");
        }
    }

    private Registration Describe()
    {
        var addresses = (services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses ?? [])
            .Select(BindingAddress.Parse)
            .Where(one => one is { IsUnixPipe: false, IsNamedPipe: false } && one.Port == (options.Port ?? one.Port)).ToArray();
        var listening = addresses.MinBy(static one => one.Scheme == "http" ? 0 : 1);
        var port = options.Port ?? listening?.Port
            ?? throw new InvalidOperationException($"service '{name}' has no port: no server listens. Set Port");
        var host = listening?.Host.Trim('[', ']');
        var address = options.Address ?? (host is null or "*" or "+" or "0.0.0.0" or "::" ? Dns.GetHostName() : host);
        var (id, datacenter, meta) = (options.Id ?? $"{name}-{address}-{port}", store.Datacenter, options.Meta.ToDictionary());
        if (listening is not null)
        {
            meta.TryAdd("scheme", listening.Scheme);
        }

        if (listening?.Scheme == "http" && Array.Find(addresses, static one => one.Scheme == "https") is { } secure)
        {
            meta.TryAdd(HttpsPort, $"{secure.Port}");
        }

        // The usual id has the address. Another one may be the same on all hosts.
        return new(datacenter, options.Id is null ? datacenter : address, name, id)
        {
            IsOfHost = options.Id is not null,
            NodeAddress = address,
            Address = address,
            Port = port,
            Tags = [.. options.Tags],
            Meta = meta,
            Checks = [new($"service:{id}", "Health checks of the application", CheckKind.Ttl) { Interval = options.TimeToLive }],
        };
    }

    [LoggerMessage(7108, LogLevel.Information, "Instance {Id} of service {Name} is registered in datacenter {Datacenter}")]
    private static partial void LogRegistered(ILogger logger, string id, string name, string datacenter);

    [LoggerMessage(7109, LogLevel.Warning, "Cannot register service {Name}, and keeps retrying: {Reason}")]
    private static partial void LogNotRegistered(ILogger logger, string name, string reason);

    [LoggerMessage(7110, LogLevel.Warning, "Cannot deregister service {Name}, so it counts as healthy for up to {Time}: {Reason}")]
    private static partial void LogNotDeregistered(ILogger logger, string name, TimeSpan time, string reason);
}

using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace MultiDc.Client.Hosting;

/// <summary>The settings of a client.</summary>
/// <param name="options">The options.</param>
/// <param name="ignored">One sentence for each setting of the configuration that is ignored.</param>
internal sealed partial class ClientSettings(MultiDcClientOptions options, IReadOnlyList<string> ignored)
{
    private int isLogged;

    public MultiDcClientOptions Options => options;

    /// <summary>Logs the ignored settings, or that there are no settings, unless that was done before.</summary>
    public void LogIgnoredOnce(ILogger<MultiDcClient> logger)
    {
        if (Interlocked.Exchange(ref isLogged, 1) != 0)
        {
            return;
        }

        foreach (var setting in options.DoubtfulSettings)
        {
            LogDoubtful(logger, setting.Warning);
        }

        if (ignored.Count > 0)
        {
            LogIgnored(logger, string.Join("; ", ignored));
        }
        else if (options.IsLocalByDefault)
        {
            LogLocal(logger, options.Datacenters.Count > 1 ? LocalPlayground.Gateways : ConnectionString.LocalSilo);
        }
    }

    [LoggerMessage(4002, LogLevel.Warning, "The setting {Problem}")]
    public static partial void LogDoubtful(ILogger logger, string problem);

    [LoggerMessage(4001, LogLevel.Warning, "The client ignores a part of the configuration section MultiDc: {Settings}")]
    private static partial void LogIgnored(ILogger logger, string settings);

    [LoggerMessage(6200, LogLevel.Information, "The configuration names no MultiDc system, so the client uses the local silo: {Silo}")]
    private static partial void LogLocal(ILogger logger, string silo);
}

/// <summary>
/// Logs ignored settings when the process starts. The client itself is often created only for the first request, and a process without a
/// host never starts.
/// </summary>
internal sealed class ClientSettingsReport(ClientSettings settings, ILogger<MultiDcClient> logger) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        settings.LogIgnoredOnce(logger);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;

namespace MultiDc.AspNetCore.Configuration;

/// <summary>A configuration builds its sources again whenever one is inserted or removed.</summary>
internal sealed class SettingsSource(Func<IConfigurationProvider> build) : IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => build();
}

/// <summary>Follows the settings while the host runs.</summary>
internal sealed class SettingsService(MultiDcSettings settings, IMultiDcClient client, TimeProvider time, ILogger logger)
    : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => settings.FollowAsync(client, time, logger, stoppingToken);
}

/// <summary>Follows the settings from their first load until the configuration is disposed of.</summary>
internal sealed class SettingsWithoutHost(MultiDcConfigurationOptions options, IMultiDcClient client, ILogger logger)
    : MultiDcSettings(options), IDisposable
{
    private readonly CancellationTokenSource stopping = new();
    private Task? following;

    public override void Load()
    {
        LoadFirst(() => ReadAtStartAsync(client));
        following ??= Task.Run(() => FollowAsync(client, TimeProvider.System, logger, stopping.Token));
    }

    public void Dispose() => stopping.Cancel();
}

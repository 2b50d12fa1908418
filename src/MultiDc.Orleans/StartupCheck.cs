using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Reminders;

namespace MultiDc.OrleansApplications;

/// <summary>Waits for MultiDc before Orleans starts, and stops the process with one message if the application cannot run there.</summary>
internal sealed partial class StartupCheck(
    IServiceProvider services, ApplicationSettings settings, IConfiguration configuration, IHostEnvironment environment,
    ILogger<StartupCheck> logger) : IHostedLifecycleService
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    // The application's own TimeProvider may be a fake one that stands still.
    private readonly TimeProvider time = TimeProvider.System;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        RequireEffectiveReminders();
        RequireEffectiveSettings();
        foreach (var used in UsedKeyspaces.Of(services, settings.Layout.Name))
        {
            var isForDevelopment = environment.IsDevelopment() || IsLocalByDefault(used.Client);
            var preparation = new Preparation(services, settings, used, settings.Options.CreateKeyspaces ?? isForDevelopment, logger);
            if (await RetryAsync(preparation, used.Client, cancellationToken).ConfigureAwait(false) is [_, ..] problems)
            {
                throw ApplicationSettings.Refuse($"application '{settings.Layout.Name}' cannot start. {string.Join(' ', problems)}");
            }
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private bool IsLocalByDefault(IMultiDcClient client) =>
        !LocalDatacenter.IsSystemNamed(configuration) && LocalDatacenter.GatewaysOf(client).All(LocalDatacenter.IsLoopback);

    private void RequireEffectiveSettings()
    {
        if (!settings.HasSection && configuration.GetSection(ApplicationLayout.Section).Exists())
        {
            throw ApplicationSettings.Refuse(
                $"it could not see the section {ApplicationLayout.Section}. Call UseOrleans or UseOrleansClient on the host's builder, not "
                + "AddOrleans on its services, and add the configuration before that");
        }

        if (settings.DescribeProblem(configuration) is { } problem)
        {
            throw ApplicationSettings.Refuse(problem);
        }

        // AddMultiDcClient reads the configuration at once.
        var configured = configuration.GetSection("MultiDc:Datacenters").AsEnumerable().Select(static one => one.Value).OfType<string>();
        if (!string.IsNullOrEmpty(settings.Options.SettingsFile) && configured.Any()
            && !LocalDatacenter.GatewaysOf(services.GetMultiDcClient()).Intersect(configured).Any())
        {
            throw ApplicationSettings.Refuse("a MultiDc client was added before SettingsFile was read. Call AddMultiDcClient afterwards");
        }
    }

    // MultiDc's call filters would claim the ticks of reminders that are not in its table.
    private void RequireEffectiveReminders()
    {
        if (services.GetService<MultiDcReminderTable>() is { } own && services.GetService<IReminderTable>() != own)
        {
            throw ApplicationSettings.Refuse("another reminder service is added after this call. Add it before, or remove it");
        }
    }

    private async Task<IReadOnlyList<string>> RetryAsync(
        Preparation preparation, IMultiDcClient client, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await preparation.RunAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (MultiDcRejectedException refusal) when (!refusal.IsTransient && refusal.Reason != RejectionReason.UnknownKeyspace)
            {
                return [refusal.Message];
            }
            catch (MultiDcException failure)
            {
                // A keyspace that was just created is unknown to a datacenter for a moment, so that is retried too.
                if (time.GetElapsedTime(startedAt) >= settings.Options.StartupTimeout)
                {
                    return [$"MultiDc is still unavailable: {failure.Message.TrimEnd('.')}.", DescribeRemedy(client)];
                }

                if (attempt == 1)
                {
                    LogWaiting(logger, settings.Options.StartupTimeout, failure.Message);
                }
            }

            await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private string DescribeRemedy(IMultiDcClient client) => !IsLocalByDefault(client)
        ? $"Check the gateways' addresses and run 'multidc status', or increase {ApplicationLayout.Section}:StartupTimeout."
        : $"No system is configured, so start 'multidc playground' on this machine, or set {ApplicationLayout.Section}:SettingsFile.";

    [LoggerMessage(6802, LogLevel.Warning, "The application waits up to {Timeout} for MultiDc: {Reason}")]
    private static partial void LogWaiting(ILogger logger, TimeSpan timeout, string reason);
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;

namespace MultiDc.Client.Integrations;

/// <summary>
/// Stops the start of a host whose user lacks a permission, instead of failing its first requests. An outage does not stop the start.
/// </summary>
internal sealed partial class PermissionCheck(
    IServiceProvider services, IEnumerable<NeededPermission> permissions, ILogger<PermissionCheck> logger) : IHostedLifecycleService
{
    public static void Add(IServiceCollection services, Func<IServiceProvider, NeededPermission> describe) =>
        services.AddSingleton(describe).AddHostedService<PermissionCheck>();

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        var checks = permissions.Where(one => LogsIn(one.Client)).Select(one => FindProblemAsync(one, cancellationToken));
        string[] problems = [.. (await Task.WhenAll(checks).ConfigureAwait(false)).OfType<string>().Distinct()];
        if (problems.Length > 0)
        {
            throw new InvalidOperationException($"MultiDc: the application cannot start. {string.Join(Environment.NewLine, problems)}");
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // Only a system with TLS has users. The client of a silo may do everything, and does not work before the silo has started.
    private bool LogsIn(IMultiDcClient client) =>
        client.Links is TicketedLinks && !(services.HostsMultiDc() && client == services.GetMultiDcClient());

    private async Task<string?> FindProblemAsync(NeededPermission permission, CancellationToken cancellationToken)
    {
        try
        {
            await permission.TryOutAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (MultiDcRejectedException denial) when (denial.Reason == RejectionReason.AccessDenied)
        {
            return await permission.DescribeDenialAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcRejectedException denial) when (denial.Reason == RejectionReason.LoginRequired)
        {
            return denial.Message;
        }
        catch (MultiDcException failure)
        {
            LogNotChecked(logger, permission.Key, failure.Message);
            return null;
        }
    }

    [LoggerMessage(6440, LogLevel.Warning, "The application starts without a check of its permission for '{Key}': {Problem}")]
    private static partial void LogNotChecked(ILogger logger, string key, string problem);
}

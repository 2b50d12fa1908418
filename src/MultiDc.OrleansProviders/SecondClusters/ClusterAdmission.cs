using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>
/// Keeps a silo from running beside another cluster that would have copies of its stored grains. Other clusters see a silo with global
/// grains by its lease, and any other silo by its <see cref="RunningSilo"/> record.
/// </summary>
internal sealed partial class ClusterAdmission(
    IServiceProvider services, ILocalSiloDetails silo, IHostApplicationLifetime host, ILogger<ClusterAdmission> logger) : IDisposable
{
    private readonly CancellationTokenSource stopping = new();
    private readonly List<Registered> registered = [];
    private string[] global = [];

    /// <summary>Finds the classes. It makes no call to MultiDc, and must come before the other methods.</summary>
    public void Prepare(bool hasGlobalGrains)
    {
        if (hasGlobalGrains)
        {
            global = services.GetRequiredService<IGlobalGrainRules>().DescribeClasses().Global;
            return;
        }

        foreach (var (options, types) in new StoredPlaces(services).Find())
        {
            var connection = new ProviderConnection(services, options) { Queue = QueueKind.Priority };
            var records = new ApplicationRecords(connection.Keyspace, connection.Keys);
            var candidate = new RunningSilo(
                silo.ClusterId, silo.SiloAddress.ToParsableString(), Environment.MachineName, types.Unmarked, types.Marked, false);
            registered.Add(new(types, new(records, candidate, () => NewSearch(records, types), logger, stopping.Token)));
        }
    }

    /// <summary>Returns without a result if MultiDc does not answer. The grains in question then wait for a later check.</summary>
    /// <exception cref="OrleansConfigurationException">Another cluster runs.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        Task[] checks = [SearchAsync(cancellationToken), .. registered.Select(static one => one.Registration.JoinAsync())];
        foreach (var check in checks)
        {
            try
            {
                await check.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is not OrleansConfigurationException && !cancellationToken.IsCancellationRequested)
            {
                LogPostponed(logger, exception.Message);
            }
        }
    }

    /// <summary>Keeps the records until the silo stops.</summary>
    public void Start() => registered.ForEach(one => StopIfRefusedAsync(Task.Run(one.Registration.KeepAsync)).Ignore());

    /// <summary>Completes when a lease that was just granted may be used for global grains.</summary>
    public Task CheckLeaseAsync(CancellationToken cancellationToken) => StopIfRefusedAsync(SearchAsync(cancellationToken));

    /// <summary>The registrations that must have succeeded before a grain of this type is activated.</summary>
    public SiloRegistration[] RegistrationsOf(string type) =>
        [.. registered.Where(one => one.Types.Unmarked.Concat(one.Types.Marked).Contains(type)).Select(static one => one.Registration)];

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(registered.Select(one => one.Registration.LeaveAsync(cancellationToken))).ConfigureAwait(false);
    }

    public void Dispose() => stopping.Cancel();

    private RivalSearch NewSearch(ApplicationRecords records, OwnTypes types) =>
        new(records, types, silo.ClusterId, services.GetRequiredService<IClusterMembershipService>(), logger);

    private async Task SearchAsync(CancellationToken cancellationToken)
    {
        if (global is [])
        {
            return;
        }

        var records = services.GetRequiredService<ApplicationRecords>();
        var search = NewSearch(records, new(global, [], []));
        while (!await search.StepAsync(ownKey: null, cancellationToken).ConfigureAwait(false))
        {
            await Task.Delay(RivalSearch.Pause, records.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task StopIfRefusedAsync(Task check)
    {
        try
        {
            await check.ConfigureAwait(false);
        }
        catch (OrleansConfigurationException refusal)
        {
            LogRefused(logger, refusal.Message);

            // A start that is still waiting for MultiDc fails with the refusal instead of being cancelled.
            host.ApplicationStarted.Register(host.StopApplication);
            throw;
        }
    }

    [LoggerMessage(6393, LogLevel.Information, "The silo starts, and looks for other clusters of its application later: {Reason}")]
    private static partial void LogPostponed(ILogger logger, string reason);

    [LoggerMessage(6394, LogLevel.Critical, "The application stops. {Reason}")]
    private static partial void LogRefused(ILogger logger, string reason);

    private sealed record Registered(OwnTypes Types, SiloRegistration Registration);
}

using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Ring;
using MultiDc.Storage;
using Orleans.Configuration;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Other providers keep their data under Orleans' ServiceId. If MultiDc has chosen that id, the data may be under it, or under Orleans'
/// default from the time before MultiDc. So the silo starts only if its store or its cluster shows that this id has been in use.
/// </summary>
/// <param name="services">The silo's services.</param>
/// <param name="registered">Their registrations, which have the names of the providers.</param>
/// <param name="chosenId">The very object that MultiDc sets as the id if nobody names one. Null: it sets none.</param>
internal sealed partial class ServiceIdCheck(IServiceProvider services, IServiceCollection registered, string? chosenId)
    : IHostedLifecycleService
{
    // The format's version, and then the id of the last start with other providers, if there was one.
    private const string RecordKey = "orleans-service";
    private const string Header = "1:";

    /// <exception cref="OptionsValidationException">The application must name the service.</exception>
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        var store = services.GetRequiredService<IReplicaStore>();
        var id = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        var isChosen = ReferenceEquals(id, chosenId) && id != ClusterOptions.DefaultServiceId;
        var providers = isChosen ? await OtherProviders.DescribeAsync(services, registered) : "";
        var logger = services.GetRequiredService<ILogger<ServiceIdCheck>>();
        try
        {
            if (isChosen && providers.Length == 0)
            {
                await store.AddRecordAsync(RecordKey, Encoding.UTF8.GetBytes(Header), cancellationToken);
                return;
            }

            var record = Encoding.UTF8.GetBytes(Header + id);
            if (isChosen)
            {
                // A store that was used and has no record is of an earlier release, which chose the same id.
                var hasRunSo = await store.GetRecordAsync(RecordKey, cancellationToken) is { } last
                    ? last.Span.SequenceEqual(record)
                    : await services.GetRequiredService<ReplicaRecords>().HasSeenRingAsync() || await HasClusterRunAsync(cancellationToken);
                if (!hasRunSo)
                {
                    throw Refusal(providers, id);
                }

                LogKept(logger, id, providers);
            }

            if (registered.Any(OtherProviders.MayBeOne))
            {
                await store.PutRecordAsync(RecordKey, record, cancellationToken);
            }
        }
        catch (StoreUnavailableException away)
        {
            if (providers.Length > 0 && !await HasClusterRunAsync(cancellationToken))
            {
                throw;
            }

            LogNotRecorded(logger, away.Message);
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // MultiDc has chosen the ClusterId too. So every member, dead or alive, has run with MultiDc. A refused silo never becomes one.
    private async Task<bool> HasClusterRunAsync(CancellationToken cancellationToken)
    {
        var table = services.GetRequiredService<IMembershipTable>();
        if (ProviderTypes.IsDevelopmentTable(table))
        {
            // This table is in the memory of the primary silo. Another silo can join only after that one has started.
            var primary = services.GetRequiredService<IOptions<DevelopmentClusterMembershipOptions>>().Value.PrimarySiloEndpoint;
            return !services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Equals(primary);
        }

        await table.InitializeMembershipTableAsync(true, cancellationToken);
        return (await table.ReadAllAsync(cancellationToken)).Members.Count > 0;
    }

    private static OptionsValidationException Refusal(string providers, string id) => new("MultiDc", typeof(MultiDcOptions), [
        $"UseMultiDc would change Orleans' ServiceId, under which other providers keep their data: {providers}. Set Orleans:ServiceId, or "
        + $"ClusterOptions.ServiceId: to '{ClusterOptions.DefaultServiceId}' if the data is from before UseMultiDc, or to '{id}' if the "
        + "application has run with that id. To keep the cluster's name for its Orleans clients, set Orleans:ClusterId too. See "
        + "docs/develop/migration.md"]);

    [LoggerMessage(
        1133, LogLevel.Warning,
        "Orleans' ServiceId is not set, and stays {ServiceId}. Data of {Providers} from before UseMultiDc is under 'default' instead. "
        + "Set Orleans:ServiceId: a silo with a new store may not start without it")]
    private static partial void LogKept(ILogger logger, string serviceId, string providers);

    [LoggerMessage(1134, LogLevel.Debug, "Cannot record Orleans' ServiceId in the store: {Reason}")]
    private static partial void LogNotRecorded(ILogger logger, string reason);
}

using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Registers this silo's store in the ring. If the silo later starts with a new store, the ring knows by this that the old one was lost. It
/// also registers the home of the ring's own replica, which was founded before there was a ring.
/// </summary>
internal sealed partial class StoreRegistrar(
    IGrainFactory grains, IDatacenterLinks links, ILocalSiloDetails silo, ReplicaRecords records, LocalReplicas locals,
    SiloAuthenticator gate, RingView policies, IOptions<MultiDcOptions> options, TimeProvider time, ILogger<StoreRegistrar> logger)
    : IBackgroundJob
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(15);

    private volatile bool isDone;

    public TimeSpan? NextPause(Periods periods) => isDone ? null : periods.RingCall;

    public async Task RunAsync(CancellationToken stoppingToken) => isDone = await RegisterAsync(stoppingToken);

    public void LogFailure(Exception exception) => LogNotRegistered(logger, exception.Message);

    private async Task<bool> RegisterAsync(CancellationToken stoppingToken)
    {
        var register = grains.GetGrain<IHomeRegisterGrain>(links.Local.Value);

        // Without this, a new store under the silo's name replaces nothing by itself.
        if (options.Value.ReplaceLostStores && !await RegisterStoreAsync(register, stoppingToken))
        {
            return false;
        }

        var ring = new ReplicaAddress(ShardId.Ring, links.Local);
        return !policies.HasRingReplica || await (locals.Contains(ring)
            ? register.ClaimAsync(ring.ToString(), records.StoreId, mayFound: true, gate.Own, [])
            : register.GetHomeAsync(ring.ToString(), gate.Own)).WaitAsync(CallTimeout, time, stoppingToken) is not null;
    }

    private async Task<bool> RegisterStoreAsync(IHomeRegisterGrain register, CancellationToken stoppingToken)
    {
        var isNew = !await records.IsRegisteredAsync();
        if (!await register.RegisterStoreAsync(silo.Name, records.StoreId, isNew, gate.Own).WaitAsync(CallTimeout, time, stoppingToken))
        {
            return false;
        }

        if (isNew)
        {
            await records.SetRegisteredAsync();
            LogRegistered(logger, records.StoreId, silo.Name);
        }

        return true;
    }

    [LoggerMessage(1121, LogLevel.Information, "Store {StoreId} is registered as the store of silo {Silo}")]
    private static partial void LogRegistered(ILogger logger, Guid storeId, string silo);

    [LoggerMessage(1122, LogLevel.Debug, "Cannot register the store: {Reason}")]
    private static partial void LogNotRegistered(ILogger logger, string reason);
}

using Orleans.Configuration;
using Orleans.Persistence;
using StackExchange.Redis;

namespace MultiDc.OrleansProviders.Tests.Moving;

/// <summary>The code of the move in docs/orleans.md, word for word.</summary>
internal static class MovePage
{
    public static async Task<(IAsyncEnumerable<GrainStateId> States, GrainStateCopyReport Report)> CheckAsync(
        IServiceProvider services, IConnectionMultiplexer redis)
    {
        #region The dry run
        const string Prefix = "default/state/";   // Redis' keys are SERVICEID/state/GRAIN/NAME
        var states =
            from server in redis.GetServers().Where(server => !server.IsReplica).ToAsyncEnumerable()
            from key in server.KeysAsync(pattern: Prefix + "*")
            let path = key.ToString()[Prefix.Length..]
            let slash = path.LastIndexOf('/')
            select new GrainStateId(GrainId.Parse(path[..slash]), path[(slash + 1)..]);
        var check = await services.CopyGrainsToMultiDcAsync(states, dryRun: true);
        #endregion
        return (states, check);
    }

    public static void KeepNames(ISiloBuilder silo)
    {
        #region The names
        silo.Configure<ClusterOptions>(cluster => (cluster.ServiceId, cluster.ClusterId) = ("default", "default"));
        #endregion
    }

    public static void AddProviders(
        ISiloBuilder silo, Action<RedisStorageOptions> storageOptions, Action<RedisReminderTableOptions> reminderOptions)
    {
        #region Both providers
        silo.AddRedisGrainStorage("former", storageOptions)
            .AddMultiDcGrainStorageAsDefault(options => options.CopyFrom = "former")
            .AddRedisGrainStorage("former-streams", storageOptions)
            .AddMultiDcGrainStorage("PubSubStore", options => options.CopyFrom = "former-streams")
            .UseRedisReminderService(reminderOptions)
            .UseMultiDcReminderService()
            .WaitForMultiDc()
            .AddStartupTask((services, stop) => services.CopyRemindersToMultiDcAsync(stop));
        #endregion
    }

    public static async Task<GrainStateCopyReport> CopyAsync(IServiceProvider services, IAsyncEnumerable<GrainStateId> states)
    {
        #region The copy of all states
        var report = await services.CopyGrainsToMultiDcAsync(states);
        #endregion
        return report;
    }
}

using MultiDc.Migration;
using Orleans.Configuration;
using Orleans.Persistence;

namespace MultiDc.OrleansProviders.Tests.Moving;

/// <summary>The code of the move in docs/develop/orleans.md, word for word.</summary>
internal static class MovePage
{
    public static async Task<MigrationReport> CheckAsync(IServiceProvider services)
    {
        #region The dry run
        var check = await services.MigrateToMultiDcAsync(new() { DryRun = true });
        #endregion
        return check;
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

    public static async Task<MigrationReport> CopyAsync(IServiceProvider services)
    {
        #region The copy of all states
        var report = await services.MigrateToMultiDcAsync(new() { Progress = Console.WriteLine });
        #endregion
        return report;
    }
}

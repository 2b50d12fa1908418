using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Migration;
using Orleans.Configuration;
using Orleans.Persistence;

namespace MultiDc.OrleansProviders.Tests.Moving;

/// <summary>The code of docs/develop/migration.md, word for word.</summary>
internal static class MovePage
{
    public static void UseRedis(ISiloBuilder silo, string redisConnectionString)
    {
        #region Before the move
        var redis = StackExchange.Redis.ConfigurationOptions.Parse(redisConnectionString);
        Action<RedisStorageOptions> storageOptions = options => options.ConfigurationOptions = redis;
        Action<RedisReminderTableOptions> reminderOptions = options => options.ConfigurationOptions = redis;

        silo.AddRedisGrainStorageAsDefault(storageOptions)
            .AddRedisGrainStorage("PubSubStore", storageOptions)
            .UseRedisReminderService(reminderOptions);
        #endregion
    }

    public static void UseOnlyMultiDc(ISiloBuilder silo)
    {
        #region After the move
        silo.AddMultiDcGrainStorageAsDefault()
            .AddMultiDcGrainStorage("PubSubStore")
            .UseMultiDcReminderService()
            .WaitForMultiDc();
        #endregion
    }

    public static async Task RunAsync(IHost app)
    {
        #region The switch
        await app.StartAsync();
        var mode = app.Services.GetRequiredService<IConfiguration>()["migrate"];
        if (mode is "check" or "copy")
        {
            var report = await app.Services.MigrateToMultiDcAsync(new() { DryRun = mode == "check", Progress = Console.WriteLine });
            Console.WriteLine(report);
            Console.WriteLine($"Complete: {report.IsComplete}");
        }

        await app.WaitForShutdownAsync();
        #endregion
    }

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

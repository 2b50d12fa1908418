using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.Backup.Scheduling;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup;

/// <summary>Backups in a silo of your own.</summary>
public static class MultiDcBackupServiceCollectionExtensions
{
    /// <summary>Lets this silo write the backups of the section <c>MultiDc:Backup</c>, as <c>multidc run</c> does.</summary>
    /// <param name="services">Of a host with <c>UseMultiDc</c>.</param>
    /// <param name="providers">For addresses that are no folders: <c>new S3Backups()</c> or <c>new AzureBackups()</c>.</param>
    public static IServiceCollection AddMultiDcBackups(this IServiceCollection services, params IBackupStoreProvider[] providers)
    {
        Array.ForEach(providers, provider => services.AddSingleton(provider));
        services.TryAddSingleton<BackupService>();
        services.TryAddSingleton<IBackupReporter>(static all => all.GetRequiredService<BackupService>());
        return services.AddHostedService(static all => all.GetRequiredService<BackupService>());
    }
}

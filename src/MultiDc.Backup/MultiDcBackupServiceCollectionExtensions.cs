using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.Backup.Scheduling;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup;

/// <summary>Backups in a silo of your own.</summary>
public static class MultiDcBackupServiceCollectionExtensions
{
    /// <summary>Lets this silo write the backups of the section <c>MultiDc:Backup</c>, as <c>multidc run</c> does.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: set <c>MultiDc:Backup:To</c> to the destination, and <c>MultiDc:Backup:KeyFiles</c> to a key that
    /// <c>multidc backup key FILE</c> has created. Give all silos the same settings. <c>S3Backups</c> is in the package
    /// <c>MultiDc.Backup.S3</c>, and <c>AzureBackups</c> is in <c>MultiDc.Backup.Azure</c>.
    /// </para>
    /// <para>
    /// Defaults: without a destination, the silo writes no backups. With one, an encrypted full backup starts every day, a keyspace that
    /// changes gets a restore point every 10 seconds, and backups are kept for 7 days.
    /// </para>
    /// </remarks>
    /// <param name="services">The services of a host that calls <c>UseMultiDc</c>.</param>
    /// <param name="providers">The storage providers for <c>s3://</c> and <c>azure://</c> addresses. A folder needs none.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddMultiDcBackups(new S3Backups());
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcBackups(this IServiceCollection services, params IBackupStoreProvider[] providers)
    {
        Array.ForEach(providers, provider => services.AddSingleton(provider));
        services.TryAddSingleton<BackupService>();
        services.TryAddSingleton<IBackupReporter>(static all => all.GetRequiredService<BackupService>());
        return services.AddHostedService(static all => all.GetRequiredService<BackupService>());
    }
}

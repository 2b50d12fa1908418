using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Storage;

namespace MultiDc.Server.Hosting;

/// <summary>Serves the package MultiDc.Backup. Without that package, a silo that is told to back up does not start.</summary>
internal sealed class BackupSilo(IOptions<MultiDcOptions> options, IServiceProvider services) : IBackupSilo, IConfigurationValidator
{
    public BackupSettings? Settings => SettingsOf(options.Value);

    public string ClusterId => options.Value.ClusterId;

    public string SpoolFolder =>
        Store is RocksDbReplicaStore && Directory.Exists(options.Value.DataFolder) ? options.Value.DataFolder : Path.GetTempPath();

    public long? SpareBytes => Store.SpareBytes;

    private IReplicaStore Store => services.GetRequiredService<IReplicaStore>();

    public bool Declares(string keyspace) => options.Value.Keyspaces.Any(declared => declared.Name == keyspace);

    public static BackupSettings? SettingsOf(MultiDcOptions silo) =>
        string.IsNullOrEmpty(silo.Backup.To) || silo.Datacenters.Any(one => one.Name == silo.Datacenter && one.Witness) ? null
            : silo.Backup;

    public void ValidateConfiguration()
    {
        if (Settings is not null && services.GetService<IBackupReporter>() is null)
        {
            throw new OptionsValidationException("MultiDc", typeof(MultiDcOptions), [
                "MultiDc:Backup:To is set, but nothing would write backups. Add the package MultiDc.Backup, and call AddMultiDcBackups()"]);
        }
    }
}

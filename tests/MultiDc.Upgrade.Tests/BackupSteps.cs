using MultiDc.Client;

namespace MultiDc.Upgrade.Tests;

/// <summary>Backups that one release makes, and another reads.</summary>
internal static class BackupSteps
{
    /// <summary>Lets an earlier release back up. Returns what restores that with today's.</summary>
    public static async Task<Func<Task>> CreateAsync(ThreeDatacenters system, Release earlier)
    {
        var (client, folder) = (await system.ClientAsync("dc2"), system.File("earlier backup"));
        await Until.AppliedAsync(() => client.PutAsync("default", "backed up", "kept"));
        (await system.RunAsync(earlier, "dc2", "backup", "create", folder, "-k", "default")).EnsureSuccess();
        return async () =>
        {
            (await system.RunAsync(Release.Today, "dc2", "backup", "restore", folder, "--as", "restored")).EnsureSuccess();
            await Until.SeenAsync(
                () => client.GetAsync("restored", "backed up"), static read => (read as ReadServed)?.Entry?.ValueText() == "kept");
        };
    }

    /// <summary>Writes a chain through the silo of dc3, whatever its release. Returns a folder with its point.</summary>
    public static async Task<string> FetchPointAsync(ThreeDatacenters system, string keyspace)
    {
        var (address, folder) = ($"file://{system.File("chains")}", system.File("fetched"));
        (await system.RunAsync(Release.Today, "dc3", "backup", "create", address, "--encryption", "none", "-k", keyspace)).EnsureSuccess();
        (await Release.Today.Command("backup", "fetch", address, folder).RunAsync()).EnsureSuccess();
        return folder;
    }
}

using System.Globalization;
using MultiDc.Client;

namespace MultiDc.Upgrade.Tests;

/// <summary>Restore points in the encrypted backup chains that the silos write continuously.</summary>
internal static class ChainSteps
{
    /// <summary>Waits for a restore point that contains everything written to the keyspace so far, and returns its time.</summary>
    public static async Task<DateTimeOffset> NextPointAsync(ThreeDatacenters system, string keyspace, string datacenter = "dc2")
    {
        var client = await system.ClientAsync(datacenter);
        var now = DateTimeOffset.UtcNow;

        // A point is named after its end, so the first one may have begun too early.
        var points = await Until.SeenAsync(ListNewPointsAsync, static found => found.Length >= 2);
        return points.Max();

        async Task<DateTimeOffset[]> ListNewPointsAsync()
        {
            // An idle keyspace gets a point only every ten minutes.
            await Until.AppliedAsync(() => client.AddAsync(keyspace, "ticks", 1));
            var chains = new DirectoryInfo(Path.Combine(system.BackupFolder, "chains", keyspace));
            return chains.Exists ? [.. chains.GetFiles("*-point", SearchOption.AllDirectories).Select(TimeOf).Where(at => at > now)] : [];
        }
    }

    /// <summary>Restores a keyspace under a new name, with today's command line.</summary>
    public static async Task RestoreAsync(ThreeDatacenters system, string keyspace, DateTimeOffset point, string newName) =>
        (await TryRestoreAsync(system, keyspace, point, newName)).EnsureSuccess();

    /// <summary>A silo of the previous release would serve clients from the half-restored keyspace.</summary>
    public static async Task RequireRefusedRestoreAsync(ThreeDatacenters system, string keyspace, DateTimeOffset point)
    {
        var refused = await TryRestoreAsync(system, keyspace, point, "mixed");
        Assert.Equal(3, refused.ExitCode);
        Assert.Contains($"runs release {SiloProtocol.MinimumRelease}", refused.Error, StringComparison.Ordinal);
    }

    private static Task<ProcessResult> TryRestoreAsync(ThreeDatacenters system, string keyspace, DateTimeOffset point, string newName)
    {
        var at = point.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        return system.RunAsync(
            Release.Today, "dc2", "backup", "restore", system.BackupFolder, "--key-file", system.BackupKeyFile, "--at", at,
            "--keyspace", keyspace, "--as", newName, "--work-folder", Directory.CreateDirectory(system.File(newName)).FullName);
    }

    // src/MultiDc.Backup/LAYOUT.md describes these names.
    private static DateTimeOffset TimeOf(FileInfo segment) => DateTimeOffset.ParseExact(
        segment.Name.Split('-')[1], "yyyyMMdd'T'HHmmssfff'Z'", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
}

using System.Text;
using System.Text.Json;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Testing.Cluster;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>The system of a soak: it has clocks that can be stepped, permissions, and a continuous backup to a folder.</summary>
internal sealed class SoakSystem(LocalDatacenters local) : IAsyncDisposable
{
    private const string LastKey = "after-the-soak";

    private readonly BucketServer backups = new("folder");

    public LocalDatacenters Local => local;

    public static void AssertClockSteps(JsonElement report)
    {
        var steps = report.GetProperty("clockSteps").EnumerateArray().ToArray();
        Assert.Contains(steps, static step => step.GetProperty("offsetSeconds").GetInt32() == 3600);
        Assert.Contains(steps, static step => step.GetProperty("offsetSeconds").GetInt32() == -3600);
        Assert.All(steps, static step => Assert.True(step.GetProperty("successes").GetInt64() > 0, $"{step}"));
    }

    public async Task StartAsync(params string[] options)
    {
        await backups.StartAsync();
        await local.DoAsync(
        [
            "up", "--no-build", "--clocks", "--secure", "--silos", "1", "--shards", "4", .. options,
            .. backups.Settings.SelectMany(static setting => new[] { "--set", setting }),
        ]);

        // The loader only warns about a library that it cannot preload, and the steps would then test nothing.
        var silo = (await local.StatusAsync()).GetProperty("datacenters")[0].GetProperty("silos")[0].GetProperty("pid").GetInt32();
        Assert.Contains("libfaketime", await File.ReadAllTextAsync($"/proc/{silo}/maps"), StringComparison.Ordinal);
    }

    /// <summary>The point that a restore would choose must get a new write. Its date proves nothing after a clock was ahead.</summary>
    public async Task AssertBackupAsync()
    {
        var address = backups.AddressOf("shop");
        using var bucket = backups.Open(address);
        await local.DoAsync("multidc", "dc1", "put", LastKey, "1", "--timeout", "60");
        await Poll.UntilAsync(
            "a restore point with the last write", () => HasLastKeyAsync(bucket), static yes => yes, static _ => "no",
            TimeSpan.FromMinutes(2));

        // The soak has dropped its keyspace, so "verify" would skip it unless it is named.
        var keyspaces = await bucket.ListKeyspacesAsync(default);
        var soaked = Assert.Single(keyspaces, static name => name.StartsWith("drill-", StringComparison.Ordinal));
        await local.DoAsync(["multidc", "dc1", "backup", "verify", address, .. backups.Options, "-k", "default", "-k", soaked]);
    }

    public async ValueTask DisposeAsync()
    {
        await local.DisposeAsync();
        await backups.DisposeAsync();
    }

    private async Task<bool> HasLastKeyAsync(Bucket bucket)
    {
        var folder = new BackupFolder(local.Folder);
        var progress = new Reporter(null, null, TimeProvider.System);
        var choice = await ChainCatalog.ChooseAsync(bucket, new PointQuery(Keyspaces: ["default"]), progress, default);
        var (_, backup) = await new ChainFetch(bucket, folder, progress).FetchAsync(choice.Points[0], default);
        return backup.Parts.SelectMany(part => folder.Read(part)).Any(static entry => Encoding.UTF8.GetString(entry.Key.Span) == LastKey);
    }
}

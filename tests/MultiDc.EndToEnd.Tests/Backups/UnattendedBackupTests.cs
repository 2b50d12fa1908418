using System.Text;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Backups;

/// <summary>Real silos notice by themselves what endangers their backups.</summary>
[Trait("Tier", "system")]
[Trait("Group", "recovery")]
public sealed class UnattendedBackupTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_changed_object_sets_the_metric_of_the_alert_and_the_silo_starts_a_good_chain()
    {
        await using var server = new BucketServer("folder");
        await server.StartAsync();
        using var bucket = server.Open(server.AddressOf("shop"));
        await using var silo = new BackedUpSilo(server, output);
        await silo.StartAsync();
        await PutAndBackUpAsync(silo, bucket, "paid");
        await silo.UntilDoctorSaysAsync("the last verified restore point of default is");
        await silo.UntilMetricAsync("multidc_backup_damaged", "0");

        var chain = Assert.Single(await bucket.ListLogsAsync("default", default));
        var name = chain.Name.Log + chain.Segments[0];
        var content = (await bucket.GetAsync(name, default))!;
        content[^1] ^= 1;
        await bucket.PutAsync(name, content, default);

        await silo.UntilMetricAsync("multidc_backup_damaged", "1");
        await silo.UntilDoctorSaysAsync("has already replaced the chain");
        Assert.Contains(name, silo.Log, StringComparison.Ordinal);
        (await silo.TryRestoreAsync("--as", "copy")).EnsureSuccess();
        Assert.Contains("paid", await silo.DoAsync("get", "order/1", "--keyspace", "copy"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_clone_of_the_disks_backs_up_as_another_system_and_never_reaches_a_restore_into_the_original()
    {
        await using var server = new BucketServer("folder");
        await server.StartAsync();
        using var bucket = server.Open(server.AddressOf("shop"));
        await using var production = new BackedUpSilo(server, output);
        await using var clone = new BackedUpSilo(server, output);
        await production.StartAsync();
        var original = await PutAndBackUpAsync(production, bucket, "open");
        await production.StopAsync();
        production.CopyDisksTo(clone);

        await production.StartAsync();
        Assert.Equal(original, await PutAndBackUpAsync(production, bucket, "paid"));
        await clone.StartAsync();
        var copy = await PutAndBackUpAsync(clone, bucket, "only a test");
        Assert.NotEqual(original, copy);
        Assert.Contains("[7268]", clone.Log, StringComparison.Ordinal);
        await production.UntilDoctorSaysAsync($"in the last hour: {copy}");

        var refused = await production.TryRestoreAsync("--overwrite");
        Assert.Equal(2, refused.ExitCode);
        Assert.Matches($"--system {original} .*the target of this restore", refused.Error);
        (await production.TryRestoreAsync("--overwrite", "--system", original)).EnsureSuccess();
        Assert.Contains("paid", await production.DoAsync("get", "order/1"), StringComparison.Ordinal);
    }

    // Returns the system whose newest restore point has the value.
    private static async Task<string> PutAndBackUpAsync(BackedUpSilo silo, Bucket bucket, string value)
    {
        await silo.DoAsync("put", "order/1", value);
        return (await Poll.UntilAsync(
            $"a point with {value}", FindSystemAsync, static system => system is not null, static _ => "none", TimeSpan.FromMinutes(3)))!;

        async Task<string?> FindSystemAsync()
        {
            foreach (var chain in (await bucket.ListLogsAsync("default", default)).Where(static one => one.Points.Length > 0))
            {
                await using var reader = new PointReader(bucket, new(chain, chain.Points[^1]), Path.GetTempPath());
                await reader.OpenAsync(static _ => { }, default);
                var values = new List<string>();
                await reader.ReadAsync(entry => values.Add(Encoding.UTF8.GetString(entry.Value!.Value.Span)));
                if (values.Contains(value))
                {
                    return chain.Name.System;
                }
            }

            return null;
        }
    }
}

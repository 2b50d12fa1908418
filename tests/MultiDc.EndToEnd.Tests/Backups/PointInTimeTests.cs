using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.EndToEnd.Tests.Local;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;
using Orleans;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.Storage;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Backups;

/// <summary>Real silos back up by themselves. First the writer and the bucket are killed, and then all datacenters are wiped.</summary>
public sealed class PointInTimeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] Silos = ["dc1-a", "dc2-a", "dc3-a"];

    private readonly LocalDatacenters local = new(output);

    private string Admin => Path.Combine(local.Folder, "certs", "admin.pem");

    private IConfiguration Configuration => new ConfigurationBuilder().AddJsonFile(Path.Combine(local.Folder, Silos[0], "appsettings.json"))
        .AddCommandLine(
            ["MultiDc:DefaultTimeout=00:01:00", "MultiDc:Application=shop", $"MultiDc:Tls:CertificateFile={Admin}", "MultiDc:Tls:KeyFile="])
        .Build();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine(string.Join('\n', Silos.SelectMany(silo => LogOf(silo, "BackupService").Select(line => $"{silo} {line}"))));
        await local.DisposeAsync();
    }

    [Fact]
    [Trait("Tier", "system")]
    [Trait("Group", "recovery")]
    public Task Each_point_is_the_banks_history_and_a_new_system_comes_back_from_folder_and_key() => BreakAndRestoreAsync("folder");

    [BucketTheory]
    [Trait("Tier", "long")]
    [InlineData("s3")]
    [InlineData("azure")]
    public Task Each_point_is_the_banks_history_and_a_new_system_comes_back_from_bucket_and_key(string kind) => BreakAndRestoreAsync(kind);

    private async Task BreakAndRestoreAsync(string kind)
    {
        await using var server = new BucketServer(kind);
        await server.StartAsync();
        using var bucket = server.Open(server.AddressOf("shop"));
        string[] up =
        [
            "up", "--no-build", "--loopback", "--secure", "--silos", "1", "--shards", "2",
            .. server.Settings.Append("MultiDc:Backup:PointEvery=1s").SelectMany(static setting => new[] { "--set", setting }),
        ];
        await local.DoAsync(up);
        await DoAsync("access", "grant", "clerk", "read", "default", "--prefix", "order/");
        await DoAsync("put", "order/1", "paid");
        var (_, token) = await VisitAsync();
        await BreakUnderBankAsync(server, bucket);
        Assert.All(Silos, silo => Assert.Empty(LogOf(silo, BucketServer.Secret).Concat(LogOf(silo, "[7263]"))));
        var old = (await bucket.ListChainsAsync("default", default))[0].System;

        // Each point lists the keyspaces of its time. The drill has dropped its copies, perhaps before they had a point of their own.
        var drillEndedAt = DateTimeOffset.UtcNow;
        await DoAsync("put", "order/2", "open");
        await UntilAsync("a point after the drill", async () =>
            (await bucket.ListLogsAsync("default", default)).SelectMany(static one => one.Points).Any(point => point.At > drillEndedAt));

        await local.DoAsync("down");
        await local.DoAsync(up);
        await UntilAsync("a point of the new system", async () => (await bucket.ListLogsAsync("default", default))
            .Any(chain => chain.Name.System != old && chain.Points.Length > 0));
        string[] restore = ["backup", "restore", server.AddressOf("shop"), .. server.Options, "--work-folder", local.Folder];
        Assert.Contains(
            $"--system {old} ", (await local.TryAsync(["multidc", "dc1", .. restore, "--timeout", "60"])).Error, StringComparison.Ordinal);
        await DoAsync([.. restore, "--system", old]);
        Assert.Contains("paid", await DoAsync("get", "order/1"), StringComparison.Ordinal);
        Assert.Contains("clerk", await DoAsync("access", "list"), StringComparison.Ordinal);
        var (visits, later) = await VisitAsync();
        Assert.Equal((2, true), (visits, later > token));
        Assert.Contains("The furthest behind: ", (await local.TryAsync("multidc", "dc1", "doctor", "--json", "--timeout", "60")).Output,
            StringComparison.Ordinal);
    }

    private static Task UntilAsync(string what, Func<Task<bool>> isSo) =>
        Poll.UntilAsync(what, isSo, static yes => yes, static _ => "no", TimeSpan.FromMinutes(2));

    private static async Task RequireHistoryAsync(Bucket bucket, ChosenPoint chosen, BackupFolder folder, IEnumerable<WatchBatch> history)
    {
        var (point, backup) = await new ChainFetch(bucket, folder, new(null, null, TimeProvider.System)).FetchAsync(chosen, default);
        Assert.True(point.IsOneMoment);
        var keys = backup.Parts.SelectMany(part => folder.Read(part)).ToDictionary(
            static one => Encoding.UTF8.GetString(one.Key.Span), static one => Encoding.UTF8.GetString(one.Value!.Value.Span));
        Assert.Equal(
            history.Where(batch => point.Cut.Contains(new(batch.Shard.Number, batch.Revision.Value))).SelectMany(static one => one.Events)
                .GroupBy(static one => one.Entry!.KeyText())
                    .ToDictionary(static all => all.Key, static all => all.Last().Entry!.ValueText()),
            keys);
        Assert.Equal(
            keys.Count == 0 ? 0 : 24_000,
            keys.Where(static one => one.Key[0] == 'a').Sum(static one => long.Parse(one.Value, CultureInfo.InvariantCulture)));
    }

    private async Task BreakUnderBankAsync(BucketServer server, Bucket bucket)
    {
        await using var client = await MultiDcConnection.ConnectAsync(Configuration);
        await using var drill = new TestProcess(
            "dotnet", HostProcess.HostAssembly, "drill", "bank", "--rounds", "0", "--seconds", "2", "--script",
            Repository.PathOf("infra", "local", "local.sh")) { Environment =
                { ["MULTIDC_LOCAL"] = local.Folder, ["MULTIDC_IDENTITY"] = Admin } }.Start();
        var bank = (await drill.WaitForLineAsync("clients work in")).Split('\'')[1];

        // Its clients are processes of their own. So they work as long as this test needs them.
        await drill.SignalAsync("STOP");
        using var stop = new CancellationTokenSource();
        var history = new ConcurrentQueue<WatchBatch>();
        var recording = RecordAsync();
        await UntilMorePointsAsync();
        var writer = Silos.FirstOrDefault(silo => LogOf(silo, "[7260]").Count() > LogOf(silo, "[7261]").Count(), Silos[0]);
        await local.DoAsync("kill", writer);
        await UntilMorePointsAsync();
        await server.KillAsync();

        // A silo starts and clients are served, without a bucket.
        await local.DoAsync("start", writer);
        await UntilAsync("a warning", () => Task.FromResult(Silos.SelectMany(silo => LogOf(silo, "[7264]"))
            .Any(line => line.Contains($"{bucket.Address}", StringComparison.Ordinal))));
        await UntilMoreHistoryAsync();
        await server.StartAsync();
        await UntilMorePointsAsync();

        var chain = Assert.Single(await bucket.ListLogsAsync(bank, default));
        var end = (await bucket.WalkBackAsync(chain, chain.Points[^1], default).FirstAsync()).Segment.To;
        await UntilAsync("all history", () => Task.FromResult(ExactCut.Reaches(history.Last().Token, end)));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => recording);
        await drill.SignalAsync("CONT");
        output.WriteLine((await drill.WaitForExitAsync()).EnsureSuccess().Output);
        foreach (var point in chain.Points)
        {
            await RequireHistoryAsync(bucket, new(chain, point), new(local.Folder), history);
        }

        output.WriteLine($"{chain.Points.Length} points equal a history of {history.Count} revisions");

        async Task RecordAsync()
        {
            var group = (await client.ListKeyspacesAsync())!.Single(one => one.Name == bank).Group;
            var start = WatchStart.After(WatchToken.OfAllShards(group, new Revision[4]));
            await foreach (var batch in client.WatchAsync(bank, WatchFilter.Prefix(default), start, null, stop.Token))
            {
                history.Enqueue(batch);
            }
        }

        Task UntilMoreHistoryAsync()
        {
            var before = history.Count;
            return UntilAsync("more writes", () => Task.FromResult(history.Count > before + 100));
        }

        Task UntilMorePointsAsync()
        {
            var now = DateTimeOffset.UtcNow;
            return UntilAsync("more points", async () =>
                (await bucket.ListLogsAsync(bank, default)).SelectMany(static one => one.Points).Count(point => point.At > now) >= 3);
        }
    }

    /// <summary>An Orleans application counts in a grain's state, and takes a lock.</summary>
    private async Task<(int Visits, ulong Token)> VisitAsync()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(Configuration);
        builder.UseOrleans(
            static silo => silo.UseLocalhostClustering(TestPorts.Next(), TestPorts.Next()).AddMultiDcGrainStorageAsDefault());
        using var host = builder.Build();
        await host.StartAsync();
        var (storage, cart, state) =
            (host.Services.GetRequiredService<IGrainStorage>(), GrainId.Create("cart", "1"), new GrainState<int>());
        await storage.ReadStateAsync("visits", cart, state);
        state.State++;
        await storage.WriteStateAsync("visits", cart, state);
        await host.StopAsync();
        await using var client = await MultiDcConnection.ConnectAsync(Configuration);
        await using var held = await client.Locks.AcquireAsync("job");
        return (state.State, held.Token.Value);
    }

    private Task<string> DoAsync(params string[] command) => local.DoAsync(["multidc", "dc1", .. command, "--timeout", "60"]);

    private IEnumerable<string> LogOf(string silo, string text) =>
        Path.Combine(local.Folder, silo, "silo.log") is var log && File.Exists(log)
        ? File.ReadLines(log).Where(line => line.Contains(text, StringComparison.Ordinal)) : [];
}

using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Host.Tests.Running;

/// <summary>Follows "Renew the CA" in docs/operate/security.md while an application reads and writes.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "outages")]
public sealed class CaRenewalTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private const int Reloaded = 3020;
    private const int Writers = 4;

    private static readonly string[] Owners = [.. BalancedSilos.Datacenters, "admin", "shop"];

    private readonly BalancedSilos silos = new();
    private readonly LogLines clientLog = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine(silos.Logs);
        await silos.DisposeAsync();
    }

    public void Dispose() => clientLog.Dispose();

    [Fact]
    public async Task No_call_fails_while_the_CA_is_replaced_and_every_silo_restarts()
    {
        var section = Repository.Read("docs", "operate", "security.md").Split("### Renew the CA\n")[1].Split("\n### ")[0];
        var steps = Markdown.Blocks(section, "");
        await RunAndDistributeAsync("multidc certs init east west north\nmultidc certs client shop");
        var oldAuthority = ReadTrusted("east").Single();
        await silos.StartAllAsync();
        await silos.RunAsync("access", "grant", "shop", "write", "default");
        await Task.WhenAll(BalancedSilos.Datacenters.Select(UntilPermittedAsync));
        await using var application = Connect();
        var client = application.GetRequiredService<IMultiDcClient>();
        await Poll.UntilAsync(
            "the application can write", async () => await client.PutAsync("default", "first", "1"), static result => result is Applied,
            static result => $"{result}", BalancedSilos.Patience);

        using var done = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => WriteAndReadAsync(client, $"key-{writer}", done.Token)));
        try
        {
            foreach (var (before, step) in steps.Index())
            {
                await RunAndDistributeAsync(step);
                await UntilReloadedAsync(before + 1);
                await silos.UntilSafeAsync();
            }

            Assert.All(Owners, owner => Assert.NotEqual(oldAuthority, Assert.Single(ReadTrusted(owner))));
            Assert.All(BalancedSilos.Datacenters, name => Assert.DoesNotContain("its certificate was issued by", silos[name].All));
            foreach (var datacenter in BalancedSilos.Datacenters)
            {
                await silos[datacenter].SignalAsync("TERM");
                await silos[datacenter].WaitForExitAsync();
                silos.Start(datacenter);
                await silos[datacenter].WaitForLineAsync("serves on");
                await silos.UntilSafeAsync();
            }
        }
        finally
        {
            await done.CancelAsync();
        }

        output.WriteLine($"{(await load).Sum()} writes and as many reads");
    }

    // The last round begins after the end is signaled, so it runs on the restarted silos.
    private static async Task<int> WriteAndReadAsync(IMultiDcClient client, string key, CancellationToken done)
    {
        for (var round = 1; ; round++)
        {
            var isLast = done.IsCancellationRequested;
            var written = await client.PutAsync("default", key, $"{round}", cancellationToken: CancellationToken.None);
            Assert.True(written is Applied, $"a write has failed: {written}");
            var read = await client.GetAsync("default", key, cancellationToken: CancellationToken.None);
            var entry = Assert.IsType<ReadServed>(read).Entry;
            Assert.Equal($"{round}", entry is null ? null : Encoding.UTF8.GetString(entry.Value.Span));
            if (isLast)
            {
                return round;
            }

            await Task.Delay(20, CancellationToken.None);
        }
    }

    // Each silo learns of a grant by itself, so one successful write says nothing about the others.
    private Task UntilPermittedAsync(string datacenter) => Poll.UntilAsync(
        $"{datacenter} knows the permission",
        () => RealCommand.RunAsync(
            silos.Folder,
            [
                "whoami", "--gateway", $"{datacenter}={silos.GatewayOf(datacenter)}", "--datacenter", datacenter,
                "--ca", silos.CaFileOf("shop"), "--identity", silos.CertificateOf("shop"),
            ]),
        static result => result.ExitCode == 0 && result.Out.Contains("write", StringComparison.Ordinal),
        static result => $"{result}", BalancedSilos.Patience);

    private IEnumerable<string> ReadTrusted(string owner)
    {
        var trusted = new X509Certificate2Collection();
        trusted.ImportFromPemFile(silos.CaFileOf(owner));
        return trusted.Select(static one => one.Thumbprint);
    }

    private async Task RunAndDistributeAsync(string commands)
    {
        foreach (var line in commands.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var (exitCode, _, error) = await RealCommand.RunAsync(silos.Folder, line.Split('#')[0].Trim().Split(' ')[1..]);
            Assert.True(exitCode == 0, $"{line}: {error}");
        }

        foreach (var owner in Owners)
        {
            BalancedSilos.Install(Path.Combine(silos.Folder, "certs", "ca.pem"), silos.CaFileOf(owner));
            BalancedSilos.Install(Path.Combine(silos.Folder, "certs", $"{owner}.pem"), silos.CertificateOf(owner));
        }
    }

    private async Task UntilReloadedAsync(int times)
    {
        await Task.WhenAll(BalancedSilos.Datacenters.Select(name => silos[name].WaitForLineAsync("New certificates are used")));
        await Poll.UntilAsync(
            "the application has reloaded its files", () => Task.FromResult(clientLog.Of(Reloaded).Length), count => count >= times,
            static count => $"{count} times", BalancedSilos.Patience);
    }

    private ServiceProvider Connect() => new ServiceCollection()
        .AddLogging(logging => logging.AddProvider(clientLog))
        .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            options.DefaultTimeout = TimeSpan.FromMinutes(1);
            options.Datacenter = "east";
            options.Tls.CaFile = silos.CaFileOf("shop");
            options.Tls.CertificateFile = silos.CertificateOf("shop");
            foreach (var name in BalancedSilos.Datacenters)
            {
                options.Datacenters.Add(new() { Name = name, Gateways = [silos.GatewayOf(name)] });
            }
        })
        .BuildServiceProvider();
}

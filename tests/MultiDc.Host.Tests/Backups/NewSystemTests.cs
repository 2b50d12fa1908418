using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Certificates;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Tests.Running;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Backups;

/// <summary>A backup is restored into other systems, with TLS and rights, while an application goes on running.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class NewSystemTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly TemporaryFolder folder = new();
    private readonly FreePorts ports = FreePorts.Find();
    private readonly string siloIdentity;

    public NewSystemTests()
    {
        var certificates = new CertificateFolder(PathOf("certs"), TimeProvider.System);
        certificates.CreateAuthority();
        siloIdentity = certificates.IssueForSilos("dc1", TimeSpan.FromDays(1)).Path;
        certificates.IssueForClient("admin", TimeSpan.FromDays(1));
        certificates.IssueForClient("eu", TimeSpan.FromDays(1));
        certificates.IssueForClient("shop", TimeSpan.FromDays(1));
    }

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Numbers_never_go_back_and_locks_policies_and_rights_are_kept()
    {
        // A system that stands by is older than the one that is backed up.
        await using (await StartAsync("standby"))
        {
            await DoAsync("admin", "access", "grant", "shop", "write", "default");
            await DoAsync("admin", "access", "grant", "eu", "write", "default", "--prefix", "eu/");
        }

        await using var services = NewClient("shop");
        var (client, locks) = (services.GetRequiredService<IMultiDcClient>(), services.GetRequiredService<MultiDcLocks>());
        Revision last;
        Grains.Guard stale;
        await using (await StartAsync("first"))
        {
            await DoAsync("admin", "access", "grant", "shop", "write", "default");
            await DoAsync("admin", "access", "grant", "report", "read", "default", "--prefix", "eu/");
            await DoAsync("admin", "keyspace", "alter", "default", "--max-value", "1000");
            await WatchFromZeroAsync(client, await PutAsync(client, "{job}/state", "saved"));
            await using var held = await locks.AcquireAsync("default", "job", TimeSpan.FromHours(1));
            Assert.Contains("does not include users and permissions", await DoAsync("shop", "backup", "create", PathOf("of-shop")));
            await DoAsync("admin", "backup", "create", PathOf("backups"));
            await held.DisposeAsync();

            // A lock that is held during a restore stays with its holder.
            await using var next = await locks.AcquireAsync("default", "job", TimeSpan.FromHours(1));
            await using var other = await locks.AcquireAsync("default", "other", TimeSpan.FromHours(1));
            await DoAsync("admin", "access", "revoke", "report");
            Assert.Contains("1 role of users that the system lacks", await RestoreAsync("admin", "--overwrite"));
            Assert.True(await locks.TryAcquireAsync("default", "other", Minute, TimeSpan.Zero) is null, "violation: a second holder");
            Assert.IsType<Applied>(await client.PutAsync("default", "{job}/state", "later", next.Guard));
            Assert.Contains("1 role of users restored", await RestoreAsync("admin", "--only-rights"));
            (last, stale) = (await PutAsync(client, "{job}/state", "lost"), held.Guard);
        }

        await using (await StartAsync("second"))
        {
            var told = await RestoreAsync("admin");
            Assert.Contains("default: it has the policy of the backup now: --max-value 1000", told);
            Assert.Contains("2 roles of users restored", told);
            Assert.Contains("eu/", await DoAsync("admin", "access", "list"));
            await AssertGoesOnAsync(client, locks, last, stale);
        }

        await using (await StartAsync("standby"))
        {
            var (exitCode, refusal) = await RunAsync("shop", "backup", "restore", PathOf("backups"));
            Assert.Equal(3, exitCode);
            Assert.Matches("accessDenied.*give --allow-lower-revisions", refusal);
            Assert.Contains("so it gets new shards", await RestoreAsync("admin"));

            // The ring of this system is older than the one that the application knows.
            await AssertGoesOnAsync(client, locks, last, stale);
            await LoadAndCountWithOnePrefixAsync();
        }
    }

    private async Task LoadAndCountWithOnePrefixAsync()
    {
        await using var services = NewClient("eu");
        var client = services.GetRequiredService<IMultiDcClient>();
        var rows = "key\n" + string.Concat(Enumerable.Range(0, 2500).Select(static i => $"eu/{i}\n"));
        Assert.Equal(0, (await LoadAsync(rows)).ExitCode);
        Assert.Equal(2500, await client.CountAsync("default", KeyInterval.OfPrefix("eu/")));

        var refusal = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => client.CountAsync("default", KeyInterval.OfPrefix("e")));
        Assert.Equal(RejectionReason.AccessDenied, refusal.Reason);
        var (exitCode, _, error) = await LoadAsync("key\neu/{a}1\neu/{a}2\nus/{a}3\n");
        Assert.Equal(3, exitCode);
        Assert.Contains("standard input:4: key 'us/{a}3' was not loaded", error);

        Task<(int ExitCode, string Out, string Error)> LoadAsync(string input) =>
            new CommandRun(new()) { OtherClient = client, Input = input }.RunAsync("load", "-", "--key", "key", "--timeout", "60");
    }

    private static async Task AssertGoesOnAsync(IMultiDcClient client, MultiDcLocks locks, Revision last, Grains.Guard stale)
    {
        var written = await PutAsync(client, "after", "stored");
        Assert.True(written.Value > last.Value, $"violation: revision {written} follows {last}");
        Assert.True(await GetAsync("after") == "stored", "violation: an acknowledged write is not stored");
        Assert.Equal("saved", await GetAsync("{job}/state"));

        var late = await client.PutAsync("default", "{job}/state", "stale", stale);
        Assert.True(late is Rejected { Reason: RejectionReason.FencingTokenStale }, $"violation: a former holder's write is {late}");
        await using var held = await locks.TryAcquireAsync("default", "job", Minute, TimeSpan.Zero);
        Assert.True(held?.Guard.Token > last.Value, $"violation: token {held?.Guard.Token} follows revision {last}");

        async Task<string?> GetAsync(string key) => Assert.IsType<ReadServed>(await client.GetAsync("default", key)).Entry?.ValueText();
    }

    // Programs can read all changes of a young keyspace in this way.
    private static async Task WatchFromZeroAsync(IMultiDcClient client, Revision first)
    {
        var zero = WatchStart.After(WatchToken.OfAllShards("default", [default, default]));
        var changes = client.WatchAsync("default", WatchFilter.Prefix(default), zero);
        Assert.Equal(first, (await changes.FirstAsync(static batch => batch.Events.Count > 0)).Revision);
    }

    // Silos learn of rights within seconds.
    private static async Task<Revision> PutAsync(IMultiDcClient client, string key, string value) => ((Applied)await Poll.UntilAsync(
        $"a put of {key}", () => client.PutAsync("default", key, value), static result => result is Applied,
        static result => $"{result}", MultiDcTestCluster.Patience)).Revision;

    private string PathOf(params string[] names) => Path.Combine([folder.Path, .. names]);

    private Task<RunningSilo> StartAsync(string data) => RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(
        ports, PathOf(data), $"MultiDc:Tls:CaFile={PathOf("certs", "ca.pem")}", $"MultiDc:Tls:CertificateFile={siloIdentity}",
        "MultiDc:Access:Mode=Enforce", "MultiDc:Access:Administrators:0=admin", $"MultiDc:SiloKey={new string('k', 32)}"));

    private ServiceProvider NewClient(string user) => new ServiceCollection().AddLogging()
        .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            (options.Datacenter, options.DefaultTimeout) = ("dc1", Minute);
            options.Links.AllowSystemChange = true;
            options.Datacenters.Add(new() { Name = "dc1", Gateways = { $"127.0.0.1:{ports.Gateway}" } });
            (options.Tls.CaFile, options.Tls.CertificateFile) = (PathOf("certs", "ca.pem"), PathOf("certs", $"{user}.pem"));
        })
        .BuildServiceProvider();

    private Task<string> RestoreAsync(string user, params string[] more) =>
        DoAsync(user, ["backup", "restore", PathOf("backups"), .. more]);

    private async Task<string> DoAsync(string user, params string[] arguments)
    {
        var (exitCode, told) = await RunAsync(user, arguments);
        Assert.True(exitCode == 0, $"'{string.Join(' ', arguments)}' ended with {exitCode}: {told}");
        return told;
    }

    private async Task<(int ExitCode, string Told)> RunAsync(string user, params string[] arguments)
    {
        using var text = new StringWriter();
        var both = TextWriter.Synchronized(text);
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = both, Error = both, ErrorIsTerminal = false, WorkingFolder = folder.Path,
        };
        var exitCode = await MultiDcCommand.InvokeAsync(
            MultiDcCommand.Create(surroundings),
            [
                .. arguments, "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--timeout", "60", "--ca", PathOf("certs", "ca.pem"),
                "--identity", PathOf("certs", $"{user}.pem"),
            ],
            surroundings);
        return (exitCode, text.ToString());
    }
}

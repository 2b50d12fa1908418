namespace MultiDc.ConsulClients.Tests.Page;

/// <summary>Runs docs/develop/consul.md against a real silo. The section about Patroni is in <see cref="Patroni.PatroniTests"/>.</summary>
public sealed class PageTests(ITestOutputHelper output)
{
    private const string Rights = "Permissions and tokens";
    private static readonly string[] First = ["Keys", "Locks", "Services"];

    [ToolsFact]
    public async Task Keys_a_lock_and_a_service_work_with_curl()
    {
        await using var shell = new Shell(output);
        await FollowAsync(shell, [], First);
    }

    /// <summary>Takes every section that no other test takes, so a new one is not forgotten.</summary>
    [ToolsFact("python3", "prometheus", "traefik", "consul")]
    public async Task Prometheus_finds_targets_Traefik_drops_a_failing_instance_and_keys_move_from_Consul()
    {
        await using var shell = new Shell(output);
        var oldPort = await RealConsul.StartAsync(shell);
        await shell.RunAsync($"consul kv put -http-addr=127.0.0.1:{oldPort} -flags=42 app/name shop");

        await FollowAsync(shell, new() { [18500] = oldPort }, ConsulPage.Headings.Except([.. First, "Start", Rights, "Patroni"]));

        Assert.Equal("42", await shell.RunAsync("curl $api/kv/app/name | jq '.[0].Flags'"));
        Assert.DoesNotContain("level=error", shell.Read("prometheus.log"), StringComparison.Ordinal);
        Assert.DoesNotContain("ERR", shell.Read("traefik.log"), StringComparison.Ordinal);
    }

    /// <summary>Here the page starts a silo of its own.</summary>
    [ToolsFact]
    public async Task A_token_has_the_rights_of_its_user()
    {
        await using var shell = new Shell(output);
        var reader = new Reader(shell, []);
        await shell.RunAsync(SharedSilo.DefineMultiDc(TestPorts.Next()));
        await shell.RunAsync($"api=http://127.0.0.1:{reader.PortFor(8500)}/v1");

        await reader.FollowAsync(Rights);

        Assert.DoesNotContain(await shell.RunAsync("echo $token"), shell.Read("secure.log"), StringComparison.Ordinal);
    }

    private static async Task FollowAsync(Shell shell, Dictionary<int, int> ports, IEnumerable<string> headings)
    {
        var silo = await SharedSilo.GetAsync();
        await shell.RunAsync(SharedSilo.DefineMultiDc(silo.GatewayPort));
        var reader = new Reader(shell, new(ports) { [8500] = silo.ApiPort });
        foreach (var heading in headings.Prepend("Start"))
        {
            await reader.FollowAsync(heading);
        }
    }
}

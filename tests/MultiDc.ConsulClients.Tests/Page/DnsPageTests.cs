namespace MultiDc.ConsulClients.Tests.Page;

/// <summary>Runs docs/develop/dns.md against a playground.</summary>
public sealed class DnsPageTests(ITestOutputHelper output)
{
    private const int PortCount = 15;

    [ToolsFact("python3", "dig", "haproxy", "nginx", "dnsmasq")]
    public async Task HAProxy_and_nginx_leave_a_failed_instance_and_a_killed_datacenter()
    {
        await using var shell = new Shell(output);
        var first = Enumerable.Range(0, 100 * PortCount).Select(static _ => TestPorts.Next()).Chunk(PortCount)
            .First(static row => row[^1] - row[0] == PortCount - 1)[0];
        var reader = new Reader(
            shell, new() { [30009] = first + 9, [30010] = first + 10, [8090] = first + 12, [8600] = first + 14, [4096] = 4096 });
        await shell.RunAsync(SharedSilo.DefineMultiDc(first));
        await shell.RunAsync($"multidc playground --port {first} > playground.log 2>&1 &");
        await shell.WaitForFileAsync("playground.log", "is ready", static log => log.Contains("is ready"));
        await shell.RunAsync($$"""
            for i in $(seq 100); do
                curl -f --retry 9 -X PUT -d '{"Name":"many"}' --interface 127.0.1.$i 127.0.0.1:{{first + 13}}/v1/agent/service/register
            done
            """);
        foreach (var type in new[] { "A", "SRV" })
        {
            await shell.WaitAsync($"dig @127.0.0.1 -p {first + 14} +short many.service.consul {type} | sort -u | wc -l", "100");
        }

        foreach (var heading in new[] { "Try it", "HAProxy", "nginx", "dnsmasq", "Failures" })
        {
            await reader.FollowAsync(heading, "dns");
        }
    }
}

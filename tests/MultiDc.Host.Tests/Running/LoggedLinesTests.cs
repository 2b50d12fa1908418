using System.Net;
using System.Net.Sockets;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Running;

/// <summary>What a silo's process logs, with the levels it has by default.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed class LoggedLinesTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Datacenters_that_are_not_there_take_one_line_each_however_often_they_are_tried()
    {
        // Something else listens where dc2 should be, and counts the attempts; nobody listens where dc3 should be.
        using var hangsUp = new TcpListener(IPAddress.Loopback, 0);
        hangsUp.Start();
        await using var process = Start(
            "MultiDc:SiloKey=0123456789012345678901234567890123456789",
            "MultiDc:Datacenters:1:Name=dc2", $"MultiDc:Datacenters:1:Gateways:0={hangsUp.LocalEndpoint}",
            "MultiDc:Datacenters:2:Name=dc3", $"MultiDc:Datacenters:2:Gateways:0=127.0.0.1:{FreePorts.Find().Gateway}");
        for (var attempt = 0; attempt < 10; attempt++)
        {
            using var client = await hangsUp.AcceptTcpClientAsync();
        }

        await SaysAsync(process, "Datacenter dc2 is down: ");
        await SaysAsync(process, "Datacenter dc3 is down: ");
        await SaysAsync(process, "Still missing: dc2 (no answer); dc3 (no answer)");
        await EndAsync(process);
        Assert.Single(process.Lines, static line => line.Contains("Datacenter dc2 is down: ", StringComparison.Ordinal));
        var refused = Assert.Single(process.Lines, static line => line.Contains("Datacenter dc3 is down: ", StringComparison.Ordinal));

        // A process that stood still while it connected did not hear the refusal in time.
        Assert.Matches(": (connection refused|no answer in time)$", refused);
        Assert.DoesNotContain(process.Lines, static line => line.Contains("ConnectionManager", StringComparison.Ordinal));
        Assert.DoesNotContain(process.Lines, static line => line.Contains("Hosting failed to start", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_datacenter_that_dies_takes_one_line_and_what_Orleans_says_of_its_connections_none()
    {
        var (first, second) = (FreePorts.Find(), FreePorts.Find());
        string[] both =
        [
            "MultiDc:SiloKey=0123456789012345678901234567890123456789",
            "MultiDc:Datacenters:0:Name=dc1", $"MultiDc:Datacenters:0:Gateways:0=127.0.0.1:{first.Gateway}",
            "MultiDc:Datacenters:1:Name=dc2", $"MultiDc:Datacenters:1:Gateways:0=127.0.0.1:{second.Gateway}",
            "Logging:LogLevel:MultiDc.Routing=Information",
        ];
        await using var survivor = StartWith(first, both);
        await using var killed = StartWith(second, [.. both, "MultiDc:Datacenter=dc2", "Silo:Name=dc2/silo-1"]);
        await SaysAsync(survivor, $"through gateway 127.0.0.1:{second.Gateway}");
        await SaysAsync(killed, $"through gateway 127.0.0.1:{first.Gateway}");
        var before = survivor.Lines.Count;
        killed.Kill();
        await killed.WaitForExitAsync();
        await Poll.UntilAsync(
            "the survivor has missed the other",
            () => Task.FromResult(IsDownInEachLine()),
            static isDown => isDown[^1],
            _ => survivor.All,
            TimeSpan.FromMinutes(2));
        await EndAsync(survivor);

        // On a machine that stands still, it may seem to be away before it is killed. Then it is back, which takes a line too.
        var isDown = IsDownInEachLine();
        Assert.All(isDown.Zip(isDown.Skip(1)), static pair => Assert.NotEqual(pair.First, pair.Second));
        Assert.DoesNotContain(
            survivor.Lines.Skip(before),
            static line => line.Contains("Orleans.Runtime.Messaging.Connection[", StringComparison.Ordinal));

        bool[] IsDownInEachLine() => [.. survivor.Lines.Where(static line => line.Contains("Datacenter dc2", StringComparison.Ordinal))
            .Select(static line => line.Contains("Datacenter dc2 is down", StringComparison.Ordinal))];
    }

    [Fact]
    public async Task A_silo_that_is_interrupted_while_it_starts_logs_its_store_and_no_error()
    {
        // It waits for the first silo of its cluster, which is not there.
        await using var process = Start($"Silo:PrimarySiloPort={FreePorts.Find().Silo}", "Logging:LogLevel:Default=Information");

        // The store speaks to the silo's log, as it must when its disk is full.
        await SaysAsync(process, " created for cluster multidc in ");
        await EndAsync(process);
        Assert.DoesNotContain(process.Lines, static line => line.Contains(" fail: ", StringComparison.Ordinal));
    }

    // In any order, so not with WaitForLineAsync.
    private static async Task SaysAsync(RunningProcess process, string text)
    {
        await Poll.UntilAsync(
            text, () => Task.FromResult(process.All), said => process.HasExited || said.Contains(text, StringComparison.Ordinal),
            static said => said, TimeSpan.FromMinutes(2));
        Assert.False(process.HasExited, process.All);
    }

    private static async Task EndAsync(RunningProcess process)
    {
        await process.SignalAsync("TERM");
        await process.WaitForExitAsync();
    }

    private RunningProcess Start(params string[] settings) => StartWith(FreePorts.Find(), settings);

    // Only the log counts, which is standard error.
    private RunningProcess StartWith(FreePorts ports, string[] settings)
    {
        string[] run = [RealCommand.Assembly, "run", .. RunningSilo.Settings(ports, folder.New(), settings)];
        return new TestProcess("sh", ["-c", "exec dotnet \"$@\" >/dev/null", "sh", .. run]) { Folder = folder.Path }.Start();
    }
}

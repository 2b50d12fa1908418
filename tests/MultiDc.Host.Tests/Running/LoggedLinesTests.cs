using System.Collections.Concurrent;
using System.Diagnostics;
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
    private readonly ConcurrentQueue<string> lines = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Datacenters_that_are_not_there_take_one_line_each_however_often_they_are_tried()
    {
        // Something else listens where dc2 should be, and counts the attempts; nobody listens where dc3 should be.
        using var hangsUp = new TcpListener(IPAddress.Loopback, 0);
        hangsUp.Start();
        using var process = Start(
            "MultiDc:SiloKey=0123456789012345678901234567890123456789",
            "MultiDc:Datacenters:1:Name=dc2", $"MultiDc:Datacenters:1:Gateways:0={hangsUp.LocalEndpoint}",
            "MultiDc:Datacenters:2:Name=dc3", $"MultiDc:Datacenters:2:Gateways:0=127.0.0.1:{FreePorts.Find().Gateway}");
        for (var attempt = 0; attempt < 10; attempt++)
        {
            using var client = await hangsUp.AcceptTcpClientAsync();
        }

        await SaysAsync(process, lines, "Datacenter dc2 is down: ");
        await SaysAsync(process, lines, "Datacenter dc3 is down: ");
        await SaysAsync(process, lines, "Still missing: dc2 (no answer); dc3 (no answer)");
        await EndAsync(process);
        Assert.Single(lines, static line => line.Contains("Datacenter dc2 is down: ", StringComparison.Ordinal));
        var refused = Assert.Single(lines, static line => line.Contains("Datacenter dc3 is down: ", StringComparison.Ordinal));

        // A process that stood still while it connected did not hear the refusal in time.
        Assert.Matches(": (connection refused|no answer in time)$", refused);
        Assert.DoesNotContain(lines, static line => line.Contains("ConnectionManager", StringComparison.Ordinal));
        Assert.DoesNotContain(lines, static line => line.Contains("Hosting failed to start", StringComparison.Ordinal));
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
        var linesOfSecond = new ConcurrentQueue<string>();
        using var survivor = StartWith(first, lines, both);
        using var killed = StartWith(second, linesOfSecond, [.. both, "MultiDc:Datacenter=dc2", "Silo:Name=dc2/silo-1"]);
        await SaysAsync(survivor, lines, $"through gateway 127.0.0.1:{second.Gateway}");
        await SaysAsync(killed, linesOfSecond, $"through gateway 127.0.0.1:{first.Gateway}");
        var before = lines.Count;
        killed.Kill();
        await killed.WaitForExitAsync();
        await Poll.UntilAsync(
            "the survivor has missed the other",
            () => Task.FromResult(IsDownInEachLine()),
            static isDown => isDown[^1],
            _ => string.Join('\n', lines),
            TimeSpan.FromMinutes(2));
        await EndAsync(survivor);

        // On a machine that stands still, it may seem to be away before it is killed. Then it is back, which takes a line too.
        var isDown = IsDownInEachLine();
        Assert.All(isDown.Zip(isDown.Skip(1)), static pair => Assert.NotEqual(pair.First, pair.Second));
        Assert.DoesNotContain(
            lines.Skip(before), static line => line.Contains("Orleans.Runtime.Messaging.Connection[", StringComparison.Ordinal));

        bool[] IsDownInEachLine() => [.. lines.Where(static line => line.Contains("Datacenter dc2", StringComparison.Ordinal))
            .Select(static line => line.Contains("Datacenter dc2 is down", StringComparison.Ordinal))];
    }

    [Fact]
    public async Task The_store_speaks_to_the_silos_log()
    {
        // As it must when its disk is full.
        using var process = Start("Logging:LogLevel:Default=Information");
        await SaysAsync(process, lines, " created for cluster multidc in ");
        await EndAsync(process);
    }

    [Fact]
    public async Task A_silo_that_is_interrupted_while_it_starts_logs_no_error()
    {
        // It waits for the first silo of its cluster, which is not there.
        using var process = Start($"Silo:PrimarySiloPort={FreePorts.Find().Silo}", "Logging:LogLevel:MultiDc.Storage=Information");
        await SaysAsync(process, lines, " created for cluster multidc in ");
        await EndAsync(process);
        Assert.DoesNotContain(lines, static line => line.Contains(" fail: ", StringComparison.Ordinal));
    }

    // A process that does not say it is ended, or it would outlive the test.
    private static async Task SaysAsync(Process process, ConcurrentQueue<string> said, string text, int skipped = 0)
    {
        try
        {
            await Poll.UntilAsync(
                text,
                () => Task.FromResult(process.HasExited || said.Skip(skipped).Any(line => line.Contains(text, StringComparison.Ordinal))),
                static isDone => isDone,
                _ => string.Join('\n', said),
                TimeSpan.FromMinutes(2));
            Assert.False(process.HasExited, string.Join('\n', said));
        }
        catch
        {
            process.Kill();
            throw;
        }
    }

    private static async Task EndAsync(Process process)
    {
        using (var kill = Process.Start("kill", ["-TERM", process.Id.ToString()]))
        {
            await kill.WaitForExitAsync();
        }

        await process.WaitForExitAsync();
    }

    private Process Start(params string[] settings) => StartWith(FreePorts.Find(), lines, settings);

    private Process StartWith(FreePorts ports, ConcurrentQueue<string> said, string[] settings)
    {
        var all = RunningSilo.Settings(ports, Path.Combine(folder.Path, $"data-{ports.Gateway}"), settings);
        var start = new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "multidc.dll"), "run", .. all]);
        (start.WorkingDirectory, start.RedirectStandardError) = (folder.Path, true);
        var process = Process.Start(start)!;
        process.ErrorDataReceived += (_, line) => said.Enqueue(line.Data ?? "");
        process.BeginErrorReadLine();
        return process;
    }
}

using MultiDc.Testing;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "operations")]
public sealed class MisconfiguredSiloTests
{
    private const string NoRedis = "Silo:Clustering=Single";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_second_silo_is_refused_until_the_first_one_uses_Redis()
    {
        await using var silos = new SiloProcesses("dc1", "dc2", "dc3");
        RunningProcess[] running = [silos.Start("dc1", NoRedis), silos.Start("dc2", NoRedis), silos.Start("dc3", NoRedis)];
        await Task.WhenAll(running.Select(static silo => silo.WaitForLineAsync("serves on")));
        await silos.RunAsync("dc1", "status", "--wait", "safe");
        await silos.RunAsync("dc1", "put", "a", "1");

        var twin = await silos.Start("dc1", [NoRedis, .. silos.Elsewhere()]).WaitForExitAsync();
        Assert.Equal(78, twin.ExitCode);
        Assert.Matches("another silo of datacenter dc1 is running .* Silo:Clustering=Redis", twin.Error);

        running[0].Kill();
        string[] second = ["Silo:Name=dc1/second", .. silos.Elsewhere()];
        var usurper = await silos.Start("dc1", [NoRedis, .. second]).WaitForExitAsync();
        Assert.Equal(78, usurper.ExitCode);
        Assert.Contains("the replicas of datacenter dc1 belong to silo dc1/silo-1", usurper.Error);

        var redis = await silos.StartRedisAsync();
        await silos.Start("dc1", redis).WaitForLineAsync("serves on");
        await silos.Start("dc1", [.. redis, .. second]).WaitForLineAsync("serves on");
        await silos.RunAsync("dc1", "status", "--wait", "safe");
        Assert.Equal("1\n", await silos.RunAsync("dc1", "get", "a"));
    }

    [Fact]
    public async Task A_key_with_a_line_break_is_named_by_the_log_the_health_check_and_doctor()
    {
        await using var silos = new SiloProcesses("dc1", "dc2", "dc3");
        RunningProcess[] running = [silos.Start("dc1"), silos.Start("dc2"), silos.Start("dc3")];
        await silos.RunAsync("dc1", "status", "--wait", "safe");
        running[2].Kill();
        await running[2].WaitForExitAsync();
        var web = $"127.0.0.1:{TestPorts.Next()}";
        var odd = silos.Start("dc3", $"MultiDc:SiloKey={SiloProcesses.Key}\n", $"Web:Address={web}");
        await odd.WaitForLineAsync("serves on");
        Assert.Contains("MultiDc:SiloKey begins or ends with white space", odd.All);
        await Poll.UntilAsync(
            "the health check", () => new TestProcess("curl", "-sk", "--noproxy", "*", $"https://{web}/health/ready").RunAsync(),
            static ready => ready.Output.Contains("not ready: the other datacenters have a different MultiDc:SiloKey"),
            static ready => ready.All, Limit);

        var (exitCode, output, _) = await silos.TryAsync("dc1", "doctor");
        Assert.Equal(8, exitCode);
        Assert.StartsWith("critical: dc3 has a different MultiDc:SiloKey than dc1 and dc2", output);
        Assert.DoesNotContain("[100322]", odd.All);
    }
}

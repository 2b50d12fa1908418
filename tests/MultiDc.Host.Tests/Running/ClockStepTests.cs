using MultiDc.Testing;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "operations")]
public sealed class ClockStepTests
{
    private const string Serves = "serves on gateway";

    [Theory]
    [InlineData("TERM", false)]
    [InlineData("KILL", false)]
    [InlineData("KILL", true)]
    public async Task A_silo_restarts_after_its_clock_was_corrected(string signal, bool hasNewAddress)
    {
        await using var silos = new SiloProcesses("dc1");
        string[] settings = [.. await silos.StartRedisAsync(), "Silo:IAmAlivePeriod=00:00:01", "Silo:ProbeTimeout=00:00:01"];
        await silos.SetClockAsync("dc1", 2);
        var ahead = silos.Start("dc1", settings);
        await ahead.WaitForLineAsync(Serves);
        await silos.RunAsync("dc1", "put", "a", "1");
        await ahead.SignalAsync(signal);
        await ahead.WaitForExitAsync();

        await silos.SetClockAsync("dc1", 0);
        await silos.Start("dc1", hasNewAddress ? [.. settings, $"Silo:SiloPort={TestPorts.Next()}"] : settings).WaitForLineAsync(Serves);
        Assert.Equal("1\n", await silos.RunAsync("dc1", "get", "a"));
    }

    [Fact]
    public async Task A_silo_whose_clock_is_behind_joins_without_backdating_the_others()
    {
        await using var silos = new SiloProcesses("dc1");
        var redis = await silos.StartRedisAsync();
        await silos.Start("dc1", [.. redis, "Silo:IAmAlivePeriod=00:00:02"]).WaitForLineAsync(Serves);
        await silos.SetClockAsync("dc1", -2);
        var behind = silos.Start("dc1", [.. redis, "Silo:Name=dc1/second", .. silos.Elsewhere()]);
        await behind.WaitForLineAsync(Serves);
        Assert.DoesNotContain("[1810]", behind.All);
    }

    [Fact]
    public async Task A_silo_whose_clock_is_ahead_finds_the_other_datacenters_of_a_stretched_cluster_whatever_their_silos_are_named()
    {
        await using var silos = new SiloProcesses("dc1", "dc2") { IsStretched = true };
        var redis = await silos.StartRedisAsync();
        await silos.Start("dc1", [.. redis, "Silo:Name=node1"]).WaitForLineAsync(Serves);
        await silos.SetClockAsync("dc2", 2);
        await silos.Start("dc2", [.. redis, "Silo:Name=node2"]).WaitForLineAsync(Serves);

        // A write needs both datacenters.
        await Testing.Cluster.Poll.UntilAsync(
            "a put", () => silos.TryAsync("dc1", "put", "a", "1"), static put => put.ExitCode == 0, static put => put.Error,
            TimeSpan.FromMinutes(2));
        Assert.Equal("1\n", await silos.RunAsync("dc1", "get", "a"));
    }

    [Fact]
    public async Task After_a_step_back_a_silo_accepts_its_own_calls_and_activates_grains()
    {
        await using var silos = new SiloProcesses("dc1");
        await silos.SetClockAsync("dc1", 1);
        var port = TestPorts.Next();
        await silos.Start("dc1", $"ConsulApi:Address=127.0.0.1:{port}").WaitForLineAsync($"127.0.0.1:{port}");
        using var consul = new HttpClient { BaseAddress = new($"http://127.0.0.1:{port}") };
        consul.DefaultRequestHeaders.Add("X-Consul-Token", (await silos.RunAsync("dc1", "access", "token", "create", "admin")).Trim());
        await Testing.Cluster.Poll.UntilAsync(
            "a put", PutAsync, static said => said == "true", static said => said, TimeSpan.FromMinutes(1));

        await silos.SetClockAsync("dc1", 0);
        Assert.Equal("true", await PutAsync());
        await silos.RunAsync("dc1", "keyspace", "create", "later", "--shards", "1");
        await silos.RunAsync("dc1", "put", "a", "1", "--keyspace", "later");
        Assert.Equal("true", await PutAsync());

        async Task<string> PutAsync()
        {
            using var response = await consul.PutAsync("/v1/kv/a", null);
            return (await response.Content.ReadAsStringAsync()).Trim();
        }
    }

    [Fact]
    public async Task A_wrong_clock_breaks_no_login_and_its_correction_delays_no_reconnection()
    {
        await using var silos = new SiloProcesses("dc1", "dc2", "dc3");
        await silos.SetClockAsync("dc1", 2);
        RunningProcess[] running = [silos.Start("dc1"), silos.Start("dc2"), silos.Start("dc3")];
        await Task.WhenAll(running.Select(static silo => silo.WaitForLineAsync(Serves)));
        await silos.RunAsync("dc1", "status", "--wait", "safe");
        await silos.RunAsync("dc2", "status", "--wait", "safe");
        Assert.Contains("The clock of dc1/silo-1 is ", (await silos.TryAsync("dc2", "doctor")).Out);

        // dc1 fails to connect to dc3 while its clock is ahead, and needs dc3 for a majority afterward.
        running[2].Kill();
        await silos.RunAsync("dc1", "put", "a", "1");
        await silos.SetClockAsync("dc1", 0);
        running[1].Kill();
        await silos.Start("dc3").WaitForLineAsync(Serves);
        await silos.RunAsync("dc3", "put", "a", "2");
    }
}

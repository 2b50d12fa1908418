using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using MultiDc.Access;
using MultiDc.CommandLine;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Host.Tests.Commands;
using MultiDc.Routing;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Tests.Doctor;

public sealed class DoctorCommandTests : IDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public DoctorCommandTests()
    {
        var healthy = SampleFacts.Healthy;
        command = new(new() { Ring = healthy.Ring }) { Links = operators };
        command.Client.Replicas.AddRange(healthy.Replicas);
        operators.Replies.Add(new CallerReport(AccessMode.Enforce, "admin", IsAdministrator: true, TimeSpan.FromHours(1), []));
        operators.Replies.Add(new RoleReport(null, AccessMode.Enforce, ["admin"], []));
        operators.Replies.Add(new TokenReport(null, []));
        foreach (var datacenter in healthy.Datacenters)
        {
            operators.Answers[datacenter.Name] = () => datacenter.Balance!;
            operators.Systems[datacenter.Name] = datacenter.System!;
            operators.Usages[datacenter.Name] =
            [
                .. healthy.Silos.Where(silo => silo.Datacenter == datacenter.Name)
                    .Select(static silo => silo.Usage with { Clock = null, CertificateEnd = null }),
            ];
        }
    }

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task A_healthy_system_ends_with_0_and_what_was_not_checked_is_said()
    {
        Assert.Equal(
            (0, """
            nothing to mend

            not checked:
                backups: specify the backup folder with --backups
                redis: run this with the --config of a silo, once in each datacenter

            """.ReplaceLineEndings(), ""),
            await command.RunAsync("doctor"));
    }

    [Fact]
    public async Task A_finding_ends_with_8_and_programs_get_an_object_for_each()
    {
        operators.Usages[SampleFacts.West][0] = operators.Usages[SampleFacts.West][0] with { Machine = "east-1" };
        var (exitCode, output, _) = await command.RunAsync("doctor");
        Assert.Equal(8, exitCode);
        Assert.StartsWith(
            "critical: east and west share a machine: if it fails, both lose silos (east/silo-1, west/silo-1)\n    Move ",
            output.ReplaceLineEndings("\n"));
        (exitCode, output, _) = await command.RunAsync("doctor", "--json");
        Assert.Equal(8, exitCode);
        Assert.StartsWith("""{"type":"finding","severity":"critical","check":"machines","text":"east and west share """, output);
        Assert.EndsWith("""
            {"type":"unchecked","check":"redis","reason":"run this with the --config of a silo, once in each datacenter"}

            """.ReplaceLineEndings(), output);
    }

    [Theory]
    [InlineData("")]
    [InlineData(""" "Silo": { "GatewayPort": 1 }, """)]
    public async Task Rights_that_are_configured_in_the_wrong_place_are_critical(string silo)
    {
        var file = Path.Combine(folder.Path, "silo.json");
        File.WriteAllText(file, $$"""
            { {{silo}} "Access": { "Mode": "Enforce" },
              "MultiDc": { "Datacenter": "east", "Datacenters": [ { "Name": "east", "Gateways": [ "127.0.0.1:1" ] } ] } }
            """);
        var (exitCode, output, _) = await command.RunAsync("doctor", "--json", "--config", file);
        Assert.Equal(8, exitCode);
        Assert.Contains("does not start: Access:Mode has no effect there. It belongs in the section MultiDc", output);
    }

    [Fact]
    public async Task A_datacenter_that_cannot_answer_hides_no_other_one()
    {
        operators.Usages.Remove(SampleFacts.East);
        operators.Broken.Add(SampleFacts.North);
        var (exitCode, output, _) = await command.RunAsync("doctor");
        Assert.Equal(8, exitCode);
        Assert.DoesNotContain("nothing to mend", output);
        Assert.Contains("machines, clocks, releases and certificates of east: ", output);
        Assert.Contains("balance of north: ", output);
        Assert.DoesNotContain("balance of west", output);
    }

    [Fact]
    public async Task Checks_that_an_outage_prevents_are_named()
    {
        command.Client.Replicas[0] = command.Client.Replicas[0] with { State = "unreachable" };
        Assert.Contains("applications, indexes: they are checked while all replicas are healthy", (await command.RunAsync("doctor")).Out);

        var withoutRing = new CommandRun(new() { Ring = null }) { Links = operators };
        withoutRing.Client.Replicas.AddRange(SampleFacts.Healthy.Replicas);
        var skipped = (await withoutRing.RunAsync("doctor")).Out.Split("not checked:")[1];
        Assert.All(["applications", "indexes", "tokens", "latency", "leaders", "shards"], check => Assert.Contains(check, skipped));
    }

    /// <summary>The first datacenter answers long before the connections to the others are up.</summary>
    [Fact]
    public async Task A_far_datacenter_is_asked_when_it_is_connected()
    {
        using var meter = new Meter("MultiDc");
        var (looks, connected) = (0, operators.Answers[SampleFacts.West]);
        operators.Answers[SampleFacts.West] = null;
        meter.CreateObservableGauge("multidc.link.up", () =>
        {
            operators.Answers[SampleFacts.West] = ++looks > 3 ? connected : null;
            return new Measurement<int>(
                looks > 3 ? 1 : 0, new KeyValuePair<string, object?>("datacenter", "west"), new("gateway", "far.example:30000"));
        });
        var (exitCode, output, _) = await command.RunAsync("doctor", "--gateway", "west=far.example:30000");
        Assert.Equal(0, exitCode);
        Assert.DoesNotContain("of west", output);
    }

    [Fact]
    public async Task If_nobody_answers_it_ends_with_5_and_says_which_names_have_no_address()
    {
        command.ConnectFailure = new CommandException(ExitCode.Unavailable, "no datacenter answered within 10 s");
        var (exitCode, output, _) = await command.RunAsync("doctor");
        Assert.Equal(5, exitCode);
        Assert.StartsWith("critical: No datacenter answered within 10 s", output);

        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = TextWriter.Null, Error = TextWriter.Null, ErrorIsTerminal = false, WorkingFolder = folder.Path,
            Connect = (_, _, _) => throw command.ConnectFailure,
        };
        var topology = new MultiDcTopologyOptions
        {
            Datacenters = { new() { Name = "east", Gateways = { "known:30000", "gone:30000" } } },
        };
        var finder = new FactFinder(surroundings, topology, TimeSpan.FromMinutes(1), false, new Resolver());
        var facts = await finder.FindAsync(null, null, default, CancellationToken.None);
        Assert.Equal("gone:30000", Assert.Single(facts.SilentGateways).Gateway);
    }

    [Fact]
    public async Task The_configuration_and_the_backups_are_checked_too()
    {
        var config = folder.File("silo.json", """
            {
              "MultiDc": { "Datacenter": "east", "Datacenters": [{ "Name": "east" }], "DataFolder": "data" },
              "Silo": { "Clustering": "Redis", "GatewayPort": 30000 }
            }
            """);
        var (exitCode, output, _) = await command.RunAsync("doctor", "--config", config, "--backups", Path.Combine(folder.Path, "none"));
        Assert.Equal(8, exitCode);
        Assert.Contains("A silo with this configuration does not start: Silo:Redis is empty", output);
        Assert.Contains($"there is no folder {Path.Combine(folder.Path, "none")}", output);
        Assert.DoesNotContain("not checked", output);
        Assert.Contains($"    multidc backup create {Path.Combine(folder.Path, "none")} --config {config}{Environment.NewLine}", output);
    }

    [Fact]
    public async Task Suggested_commands_have_the_options_of_the_connection()
    {
        string[] connection = ["--gateway", "east=e1:30000", "-g", "west=w1:30000", "--cluster-id", "shop", "--timeout", "30"];
        var (_, output, _) = await command.RunAsync(["doctor", "--backups", Path.Combine(folder.Path, "my backups"), .. connection]);
        Assert.Contains(
            $"multidc backup create $'{folder.Path}/my backups' "
                + "--gateway east=e1:30000 --gateway west=w1:30000 --cluster-id shop --timeout 30",
            output);
    }

    [Fact]
    public async Task A_CA_that_ends_soon_must_be_followed_by_another_one()
    {
        // It is valid for ten years. Ten days of them are left.
        command.Time = new EarlierTime(TimeSpan.FromDays(3640));
        Assert.Equal(0, (await command.RunAsync("certs", "init", "east", "--days", "3650", "--folder", folder.Path)).ExitCode);
        command.Time = TimeProvider.System;
        var (exitCode, output, error) = await command.RunAsync(
            "doctor", "--ca", Path.Combine(folder.Path, "ca.pem"), "--identity", Path.Combine(folder.Path, "admin.pem"));
        Assert.Equal((8, ""), (exitCode, error));
        Assert.StartsWith("warning: The CA expires on ", output);
        Assert.Contains("    multidc certs renew-ca    # ", output);
    }

    [Fact]
    public async Task What_the_silo_gets_by_set_counts()
    {
        var file = folder.File("silo.json", """
            { "MultiDc": { "Datacenter": "east", "Datacenters": [{ "Name": "east" }] }, "Silo": { "Clustering": "Localhost" } }
            """);
        Assert.Contains("MultiDc:DataFolder is empty", (await command.RunAsync("doctor", "--config", file)).Out);

        command.Variables["MULTIDC_CONFIG"] = file;
        Assert.StartsWith("nothing to mend", (await command.RunAsync("doctor", "--set", "MultiDc:DataFolder=data")).Out);
    }

    [Theory]
    [InlineData(2, "--set requires the --config of a silo", "--set", "Silo:Name=a")]
    [InlineData(2, "--backup-age must be 1 to 100000", "--backup-age", "0")]
    [InlineData(2, "--gateway 'east' is not of the form datacenter=host:port", "--gateway", "east")]
    [InlineData(78, "configuration file /none.json does not exist", "--config", "/none.json")]
    [InlineData(2, "'now'", "now")]
    public async Task Wrong_input_is_explained(int expected, string reason, params string[] arguments)
    {
        var (exitCode, output, error) = await command.RunAsync(["doctor", .. arguments]);
        Assert.Equal((expected, ""), (exitCode, output));
        Assert.Contains(reason, error);
    }

    private sealed class EarlierTime(TimeSpan by) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() - by;
    }

    private sealed class Resolver : INameResolver
    {
        public Task<IPAddress[]> ResolveAsync(string name) =>
            name == "known" ? Task.FromResult<IPAddress[]>([IPAddress.Loopback]) : throw new SocketException((int)SocketError.HostNotFound);
    }
}

using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.Host.Doctor;
using MultiDc.Host.Tests.Examples;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>docs/doctor.md: its command with a real silo, its example from sample facts, and its list of checks.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed partial class DoctorPageTests : IDisposable
{
    private const int WidthOfPage = 120;

    private readonly TemporaryFolder folder = new();
    private readonly string page = File.ReadAllText(Repository.PathOf("docs", "doctor.md"));

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Its_command_examines_a_silo_for_development()
    {
        var command = Assert.Single(Block().Matches(page)).Groups[1].Value.Trim();
        var ports = FreePorts.Find();
        var config = folder.File("appsettings.json", $$"""
            {
              "MultiDc": { "Datacenter": "dc1", "Datacenters": [{ "Name": "dc1" }], "DataFolder": "{{folder.Path}}/data" },
              "Silo": { "SiloPort": {{ports.Silo}}, "GatewayPort": {{ports.Gateway}} }
            }
            """);
        await using var silo = await RunningSilo.StartAsync(folder.Path, "--config", config);
        var backups = Path.Combine(folder.Path, "backups");
        var (exitCode, _, error) = await RunAsync("put", "k", "v", "--config", config, "--timeout", "60");
        Assert.True(exitCode == 0, error);
        (exitCode, _, error) = await RunAsync("backup", "create", backups, "--config", config, "--timeout", "60");
        Assert.True(exitCode == 0, error);
        (exitCode, var output, error) = await RunAsync(
        [
            .. command.Split(' ')[1..].Select(word => word == "appsettings.json" ? config : word == "/backup/shop" ? backups : word),
            "--timeout",
            "60",
        ]);
        Assert.Equal(
            """
            note: The only silo has the only copy of all data. That is for development
                For production, see docs/topologies.md
            nothing to mend

            """.ReplaceLineEndings(),
            output);
        Assert.Equal((0, ""), (exitCode, error));
    }

    [Fact]
    public void Its_example_is_what_the_doctor_says()
    {
        var facts = SampleFacts.Healthy.Without(SampleFacts.West)
            .WithBalance(SampleFacts.North, static one => one with { Silos = one.Silos.Add(SampleFacts.Share("north/silo-3", 0)) })
            with { Unchecked = [new(Check.Backups, "name their folder with --backups")], Connection = " --config appsettings.json" };
        using var output = new StringWriter();
        DiagnosisWriter.WriteText(output, WidthOfPage, Examination.Of(facts));
        Assert.Equal(Example().Match(page).Groups[1].Value, output.ToString().ReplaceLineEndings("\n"));
    }

    [Fact]
    public void It_lists_every_check()
    {
        Assert.All(
            typeof(Check).GetFields().Select(static field => (string)field.GetValue(null)!).Except([Check.Connection]),
            check => Assert.Contains($"`{check}`", page));
    }

    private async Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = output, Error = error, ErrorIsTerminal = false, WorkingFolder = folder.Path,
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString(), error.ToString());
    }

    [GeneratedRegex("^```\n(multidc .*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Block();

    [GeneratedRegex("^```text\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Example();
}

using MultiDc.Host.Doctor;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>docs/operate/doctor.md: its command with a real silo, its example from sample facts, and its list of checks.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class DoctorPageTests : IDisposable
{
    private const int WidthOfPage = 120;

    private readonly TemporaryFolder folder = new();
    private readonly string page = File.ReadAllText(Repository.PathOf("docs", "operate", "doctor.md"));

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Its_command_examines_a_silo_for_development()
    {
        var command = Assert.Single(Markdown.Blocks(page, ""), static block => block.StartsWith("multidc ")).Trim();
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
            note: The only silo has the only copy of all data. This is suitable only for development
                For production, see docs/concepts/topologies.md
            nothing to mend

            """.ReplaceLineEndings("\n"),
            output);
        Assert.Equal((0, ""), (exitCode, error));
    }

    [Fact]
    public void Its_example_is_what_the_doctor_says()
    {
        var facts = SampleFacts.Healthy.Without(SampleFacts.West)
            .WithBalance(SampleFacts.North, static one => one with { Silos = one.Silos.Add(SampleFacts.Share("north/silo-3", 0)) })
            with
            {
                Unchecked = [new(Check.Backups, "specify the backup folder with --backups")],
                Connection = " --config appsettings.json",
            };
        using var output = new StringWriter();
        DiagnosisWriter.WriteText(output, WidthOfPage, Examination.Of(facts));
        Assert.Equal(Markdown.Blocks(page, "text")[0], output.ToString().ReplaceLineEndings("\n"));
    }

    [Fact]
    public void It_lists_every_check()
    {
        Assert.All(
            typeof(Check).GetFields().Select(static field => (string)field.GetValue(null)!).Except([Check.Connection]),
            check => Assert.Contains($"`{check}`", page));
    }

    private Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments) =>
        RealCommand.RunAsync(folder.Path, arguments);
}

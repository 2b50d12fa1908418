using System.CommandLine;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Examples;

[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class DemoHelpTests
{
    /// <summary>
    /// The script has it in a file, because the command is not built yet when somebody asks. MULTIDC_REWRITE=1 writes that file.
    /// </summary>
    [Fact]
    public async Task The_help_of_the_demos_script_is_that_of_the_command()
    {
        var (_, help, _) = await new CommandRun(new()).RunAsync("demo", "--help");
        var expected =
            string.Join(
                    '\n',
                    help.Replace($"{RootCommand.ExecutableName} demo", "infra/demo.sh", StringComparison.Ordinal)
                        .Split('\n')
                        .Select(static line => line.TrimEnd()))
                .TrimEnd() + "\n";
        var file = Repository.PathOf("infra", "demo-help.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            await File.WriteAllTextAsync(file, expected);
        }

        Assert.Equal(expected, await File.ReadAllTextAsync(file));
        if (!OperatingSystem.IsWindows())
        {
            var script = await new TestProcess(Repository.PathOf("infra", "demo.sh"), "--kills", "2", "--help").RunAsync();
            Assert.Equal(expected, script.Output);
        }
    }
}

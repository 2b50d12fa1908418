using System.CommandLine;
using System.Diagnostics;
using MultiDc.CommandLine;
using MultiDc.Host.Running;

namespace MultiDc.Host.Playground;

/// <summary>The hidden command of a playground's silo: <c>multidc run</c>, until its standard input is closed.</summary>
internal static class PlaygroundSiloCommand
{
    public const string Name = "playground-silo";

    public static Command Create(Surroundings surroundings)
    {
        var file = new Argument<FileInfo>("configuration");
        var command = new Command(Name, "One datacenter of the playground (started by the playground itself).") { file };
        command.Hidden = true;
        command.SetAction((parsed, stop) =>
        {
            new Thread(() => DieAtEndOf(surroundings.In)) { IsBackground = true }.Start();
            ForgetSettingsOfEnvironment();
            var folder = parsed.GetRequiredValue(file).DirectoryName!;
            var sample = new SampleCluster(folder, surroundings);
            var own = surroundings with { WorkingFolder = folder, HasStarted = () => sample.Start(stop) };
            var run = RunCommand.Create(own, new SlowDisk(folder).DelayFlush);
            return run.Parse("").InvokeAsync(new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, stop);
        });
        return command;
    }

    // The playground has ended, and its data goes with it. So there is nothing to stop gracefully for.
    private static void DieAtEndOf(Stream input)
    {
        input.CopyTo(Stream.Null);
        using var self = Process.GetCurrentProcess();
        self.Kill();
    }

    // They are meant for another silo, and could name its folder or a public address.
    private static void ForgetSettingsOfEnvironment()
    {
        foreach (string name in Environment.GetEnvironmentVariables().Keys)
        {
            if (name.StartsWith(RunConfiguration.EnvironmentPrefix, StringComparison.OrdinalIgnoreCase))
            {
                Environment.SetEnvironmentVariable(name, null);
            }
        }
    }
}

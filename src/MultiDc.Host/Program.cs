using MultiDc.CommandLine;
using MultiDc.Host;
using MultiDc.Host.Locking;
using MultiDc.Host.Running;
using MultiDc.Host.Shell;

// It must start fast, and leave the terminal alone.
if (args is [Watchdog.Name, ..] && OperatingSystem.IsLinux())
{
    return Watchdog.Run(args);
}

ProcessEnd.HandleCrashes();
PipedText.UseUtf8();
var surroundings = Surroundings.OfProcess() with
{
    TypedArguments = ArgumentText.OfProcess(),
    OpenOut = OutputStream.OpenStandard,
    WatchReader = ProcessEvents.WatchReader,
};
var root = MultiDcCommand.Create(surroundings);
return await MultiDcCommand.InvokeAsync(root, args, surroundings);

using MultiDc.CommandLine;
using MultiDc.Host;
using MultiDc.Host.Running;
using MultiDc.Host.Shell;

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

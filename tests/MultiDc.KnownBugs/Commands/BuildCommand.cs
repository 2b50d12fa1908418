using System.CommandLine;

namespace MultiDc.KnownBugs;

/// <summary><c>build</c>: the test build.</summary>
internal static class BuildCommand
{
    public static Command Create()
    {
        var withoutTests = new Option<bool>("--without-tests") { Description = "Only the product and the simulator." };
        var command = new Command("build", "Make the test build.") { withoutTests };
        command.SetAction(parsed => KnownBugsCommand.RunAsync(async repository =>
        {
            await new TestBuild(repository, KnownBugFile.ReadAll(repository)).MakeAsync(Console.Out, !parsed.GetValue(withoutTests));
            return KnownBugsCommand.Good;
        }));
        return command;
    }
}

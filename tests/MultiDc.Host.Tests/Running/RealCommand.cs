using MultiDc.CommandLine;

namespace MultiDc.Host.Tests.Running;

/// <summary><c>multidc</c> with its real client.</summary>
internal static class RealCommand
{
    /// <summary>The built program, for what only a process of its own can show.</summary>
    public static string Assembly { get; } = Path.Combine(AppContext.BaseDirectory, "multidc.dll");

    /// <summary>Runs a command line in this process.</summary>
    public static async Task<(int ExitCode, string Out, string Error)> RunAsync(string workingFolder, params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null,
            Out = TextWriter.Synchronized(output),
            Error = TextWriter.Synchronized(error),
            ErrorIsTerminal = false,
            WorkingFolder = workingFolder,
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString().ReplaceLineEndings("\n"), error.ToString().ReplaceLineEndings("\n"));
    }
}

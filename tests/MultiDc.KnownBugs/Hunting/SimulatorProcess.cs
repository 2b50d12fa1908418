using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace MultiDc.KnownBugs;

/// <summary>
/// The simulator of the test build. It runs one command after the other, each with a bug of its own, because compiling its code at a start
/// costs more than most runs.
/// </summary>
internal sealed class SimulatorProcess(TestBuild build) : IDisposable
{
    /// <summary>Begins the last line of a command's output. The exit code follows.</summary>
    public const string EndMark = "ENDED WITH ";

    private readonly Process process = Process.Start(
        new ProcessStartInfo("dotnet", [build.Simulator]) { RedirectStandardInput = true, RedirectStandardOutput = true })
        ?? throw new KnownBugException("the simulator does not start");

    public bool HasExited => process.HasExited;

    /// <summary>Runs a command with one bug awake, or none.</summary>
    /// <returns>Its exit code, and what it said. The code is -1 if the process had to be ended.</returns>
    public async Task<(int Code, string Said)> RunAsync(string? bug, string command, TimeSpan limit)
    {
        using var late = new CancellationTokenSource(limit);
        await using var end = late.Token.Register(process.Kill);
        await process.StandardInput.WriteLineAsync($"{bug} {command}");
        var said = new StringBuilder();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(EndMark, StringComparison.Ordinal))
            {
                return (int.Parse(line.AsSpan(EndMark.Length), CultureInfo.InvariantCulture), said.ToString());
            }

            said.Append(line).Append('\n');
        }

        await process.WaitForExitAsync();
        return (late.IsCancellationRequested ? -1 : process.ExitCode, said.ToString());
    }

    public void Dispose()
    {
        process.Kill();
        process.Dispose();
    }
}

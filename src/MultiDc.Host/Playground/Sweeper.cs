using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using MultiDc.CommandLine;
using MultiDc.Trials;

namespace MultiDc.Host.Playground;

/// <summary>
/// The temporary folder of a playground, and a process that cleans up if the playground is killed. That process reads lines with the ids
/// of the silos' processes. At the end of its input it kills those of the last line, which may be paused, and deletes the folder.
/// </summary>
internal sealed class Sweeper : IDisposable
{
    private const string CommandName = "playground-sweeper";
    private const string FolderPrefix = "multidc-playground-";
    private const int MaxAttempts = 50;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Process process;
    private readonly TextWriter error;

    /// <exception cref="CommandException">There is no temporary folder.</exception>
    public Sweeper(TextWriter error)
    {
        this.error = error;
        try
        {
            Folder = Directory.CreateTempSubdirectory(FolderPrefix).FullName;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"the temporary folder cannot be used: {exception.Message}", exception);
        }

        process = Process.Start(new ProcessStartInfo(ThisProgram.Command[0], [.. ThisProgram.Command[1..], CommandName, Folder])
        {
            RedirectStandardInput = true,

            // Windows ends all processes of a console whose window is closed.
            CreateNoWindow = true,
        })!;
    }

    public string Folder { get; }

    /// <summary>The hidden command of the process.</summary>
    public static Command CreateCommand(Surroundings surroundings)
    {
        var folder = new Argument<DirectoryInfo>("folder");
        var command = new Command(CommandName, "Cleans up after the playground (started by the playground itself).") { folder };
        command.Hidden = true;
        command.SetAction(parsed => Run(parsed.GetRequiredValue(folder), surroundings));
        return command;
    }

    /// <summary>Names the processes that run now.</summary>
    public void Guard(IEnumerable<int> processIds)
    {
        try
        {
            process.StandardInput.WriteLine(string.Join(' ', processIds));
        }
        catch (IOException)
        {
            // Somebody has killed the sweeper. Dispose still cleans up, and silos end when their own input does.
        }
    }

    /// <summary>Deletes the folder. The silos must have ended.</summary>
    public void Dispose()
    {
        Delete(Folder, error);
        process.Kill();
        process.WaitForExit();
        process.Dispose();
    }

    private static int Run(DirectoryInfo folder, Surroundings surroundings)
    {
        if (!folder.Name.StartsWith(FolderPrefix, StringComparison.Ordinal))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{folder} is not the folder of a playground");
        }

        // A terminal sends these to the playground and to all its children.
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGHUP, PosixSignal.SIGQUIT, PosixSignal.SIGTERM];
        var ignored = Array.ConvertAll(signals, static one => PosixSignalRegistration.Create(one, static signal => signal.Cancel = true));
        using var input = new StreamReader(surroundings.In);
        var last = "";
        while (input.ReadLine() is { } line)
        {
            last = line;
        }

        Array.ForEach(last.Split(' ', StringSplitOptions.RemoveEmptyEntries), static id => Kill(int.Parse(id)));
        Delete(folder.FullName, surroundings.Error);
        Array.ForEach(ignored, static registration => registration.Dispose());
        return (int)ExitCode.Done;
    }

    private static void Kill(int processId)
    {
        try
        {
            using var silo = Process.GetProcessById(processId);
            silo.Kill();
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException or Win32Exception)
        {
            // It has ended by itself.
        }
    }

    // A process that was just killed may still write, or on Windows hold its files.
    private static void Delete(string folder, TextWriter error)
    {
        for (var attempt = 1; Directory.Exists(folder); attempt++)
        {
            try
            {
                Directory.Delete(folder, recursive: true);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                if (attempt == MaxAttempts)
                {
                    error.WriteLine($"multidc: {folder} cannot be deleted: {exception.Message}");
                    return;
                }

                Thread.Sleep(Pause);
            }
        }
    }
}

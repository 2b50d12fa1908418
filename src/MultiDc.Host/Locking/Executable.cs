using System.ComponentModel;
using System.Runtime.InteropServices;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>Finds and starts a program as a shell does. .NET would look beside multidc and in the working folder first.</summary>
internal static class Executable
{
    private const int UnknownFormat = 8;
    private const string UsualPath = "/usr/bin:/bin";

    /// <summary>The <see cref="LockedCommand.Words"/> for the last arguments of multidc.</summary>
    /// <exception cref="CommandException">There is no such program.</exception>
    public static string[] WordsOf(string[] given, Surroundings surroundings)
    {
        if (OperatingSystem.IsWindows())
        {
            return given;
        }

        if (!LinuxJob.IsPossible)
        {
            var folders = RawText.Of(surroundings.Variable("PATH") ?? UsualPath);
            var found = Find(RawText.Of(given[0]), folders, RawText.Of(surroundings.WorkingFolder)) ?? throw NotFound(given[0]);
            return [RawText.ToText(found), .. given[1..]];
        }

        var raw = surroundings.TypedArguments is { } typed ? RawText.Split(typed)[^given.Length..] : Array.ConvertAll(given, RawText.Of);
        return [Find(raw[0], RawPath(), Linux.WorkingFolder()) ?? throw NotFound(given[0]), .. raw[1..]];
    }

    /// <summary>A standard program of Linux, as <see cref="RawText"/>. Null if the system lacks it.</summary>
    public static string? FindStandard(string name) => Find(name, $"{UsualPath}:{RawPath()}", "/");

    /// <summary>Starts the words. A script without <c>#!</c> goes to the shell.</summary>
    /// <exception cref="CommandException">The system cannot start it.</exception>
    public static T Start<T>(string path, string[] words, Func<string[], T> start)
    {
        try
        {
            try
            {
                return start(words);
            }
            catch (Win32Exception refusal) when (refusal.NativeErrorCode == UnknownFormat && !OperatingSystem.IsWindows() && IsText(path))
            {
                return start(["/bin/sh", .. words]);
            }
        }
        catch (Win32Exception exception)
        {
            var reason = Marshal.GetPInvokeErrorMessage(exception.NativeErrorCode);
            throw new CommandException(ExitCode.ProgramNotStarted, $"{Shown.Quoted(path)} cannot be started: {reason}", exception);
        }
    }

    private static string RawPath() =>
        Linux.Variables().Find(static one => one.StartsWith("PATH=", StringComparison.Ordinal))?["PATH=".Length..] ?? UsualPath;

    // Only a folder is found with a slash after its name.
    private static string? Find(string program, string folders, string workingFolder) => (program.Contains('/') ? "" : folders).Split(':')
        .Select(folder => Path.Combine(workingFolder, folder, program))
        .FirstOrDefault(static path => Posix.MayExecute(RawText.Terminated(path)) && !Posix.MayExecute(RawText.Terminated($"{path}/.")));

    private static CommandException NotFound(string program) => new(
        ExitCode.ProgramNotStarted,
        $"there is no executable program {Shown.Quoted(program)}"
            + (program.Contains(' ') ? ". For a line of the shell, write: -- sh -c LINE" : ""));

    // A program for another processor has zeros in its first bytes.
    private static bool IsText(string path)
    {
        try
        {
            using var file = new BinaryReader(File.OpenRead(path));
            return !file.ReadBytes(16).Contains((byte)0);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // .NET cannot open a path that is not UTF-8. The shell can, or tells why not.
            return true;
        }
    }
}

using System.Reflection;

namespace MultiDc.Trials;

/// <summary>The command that starts this program again.</summary>
internal static class ThisProgram
{
    /// <summary>The executable, and the arguments before its own: if <c>dotnet</c> runs this program, its file.</summary>
    public static string[] Command { get; } = Find();

    private static string[] Find()
    {
        var executable = Environment.ProcessPath ?? throw new InvalidOperationException("the path of this executable is not known");
        return Path.GetFileNameWithoutExtension(executable) == "dotnet"
            ? [executable, Path.Combine(AppContext.BaseDirectory, $"{Assembly.GetEntryAssembly()!.GetName().Name}.dll")]
            : [executable];
    }
}

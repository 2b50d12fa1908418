using System.Diagnostics;
using System.Reflection;
using System.Text;

namespace MultiDc.EndToEnd.Tests;

/// <summary>Runs the real executable and keeps what it said.</summary>
internal sealed record HostProcess(int ExitCode, string Output)
{
    public static readonly string HostAssembly = typeof(HostProcess).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static a => a.Key == "HostAssembly").Value!.Replace('\\', '/');

    public static Task<HostProcess> RunAsync(params string[] arguments) => RunAsync(new Dictionary<string, string>(), arguments);

    /// <summary>With these environment variables besides the test's own.</summary>
    public static Task<HostProcess> RunAsync(IReadOnlyDictionary<string, string> environment, params string[] arguments) =>
        RunProgramAsync(environment, ["dotnet", HostAssembly, .. arguments]);

    /// <summary>Runs a whole command line.</summary>
    public static async Task<HostProcess> RunProgramAsync(IReadOnlyDictionary<string, string> environment, string[] command)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true,
        };
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        using var process = Process.Start(start)!;
        var output = new StringBuilder();
        process.OutputDataReceived += (_, line) => Append(line.Data);
        process.ErrorDataReceived += (_, line) => Append(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        await process.WaitForExitAsync();
        return new(process.ExitCode, output.ToString());

        void Append(string? line)
        {
            lock (output)
            {
                output.AppendLine(line);
            }
        }
    }
}

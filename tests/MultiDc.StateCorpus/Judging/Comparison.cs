using System.Diagnostics;
using System.Reflection;
using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Judging;

/// <summary>Runs a writing and a reading process for each version, and reports the broken rules.</summary>
internal sealed class Comparison(RunOptions options)
{
    private static readonly TimeSpan HangLimit = TimeSpan.FromMinutes(3);

    private readonly string folder = Directory.CreateTempSubdirectory("multidc-corpus-").FullName;

    /// <summary>Returns true if at least one case ran and all rules hold.</summary>
    public async Task<bool> RunAsync()
    {
        try
        {
            var programs = new Dictionary<string, string> { [RunOptions.Today] = AppContext.BaseDirectory };
            foreach (var libraries in options.Releases.Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                var version = AssemblyName.GetAssemblyName(Path.Combine(libraries, "MultiDc.Client.dll")).Version!.ToString(3);
                programs.Add(version, CopyProgram(version, libraries));
            }

            await Task.WhenAll(programs.Select(program => RunWorkerAsync("write", program.Key, program.Value)));
            await Task.WhenAll(programs.Select(program => RunWorkerAsync("read", program.Key, program.Value)));
            var report = new Report(options.SelectCases(), Results.Load<Written>(folder), Results.Load<Read>(folder));
            return report.Print(options.Verbose);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // Only MultiDc's libraries are replaced, so every difference comes from them.
    private string CopyProgram(string version, string libraries)
    {
        var copy = Directory.CreateDirectory(Path.Combine(folder, version)).FullName;
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory).Concat(Directory.GetFiles(libraries, "MultiDc.*.dll")))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)), overwrite: true);
        }

        return copy;
    }

    private async Task RunWorkerAsync(string command, string version, string program)
    {
        string[] arguments =
        [
            Path.Combine(program, "MultiDc.StateCorpus.dll"), command,
            "--folder", folder, "--version", version, "--cases", options.Cases, "--setups", options.Setups,
        ];
        var start = new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true };

        // In UTC, a confusion of local and universal time would go unnoticed.
        start.Environment["TZ"] = "Europe/Berlin";
        using var process = Process.Start(start)!;
        using var limit = new CancellationTokenSource(HangLimit);
        using var killing = limit.Token.Register(process.Kill);
        var step = "starting";
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            step = line;
            limit.CancelAfter(HangLimit);
        }

        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            var outcome = limit.IsCancellationRequested ? "stopped responding" : $"exited with code {process.ExitCode}";
            throw new InvalidOperationException($"The worker for {version} {outcome}. Its last step: {step}");
        }
    }
}

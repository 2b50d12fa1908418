using System.Diagnostics;
using System.Reflection;
using MultiDc.StateCorpus.Cases;
using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Judging;

/// <summary>Runs the writing and reading processes, and reports the broken rules or freezes the results.</summary>
internal sealed class Comparison(RunOptions options) : IDisposable
{
    private static readonly TimeSpan HangLimit = TimeSpan.FromMinutes(3);

    private readonly string folder = Directory.CreateTempSubdirectory("multidc-corpus-").FullName;

    /// <summary>Returns true if at least one case ran and all rules hold.</summary>
    public async Task<bool> CheckAsync()
    {
        var releases = Frozen.LoadAll(options.Frozen);
        RequireCases(releases);
        var setups = options.SelectSetups();
        var cases = options.SelectCases();
        var names = cases.Select(static one => one.Name).ToHashSet();
        var writes = releases.SelectMany(static one => one.Writes).Where(one => IsSelected(one.Case, one.Writer));
        var reads = releases.SelectMany(static one => one.Reads).Where(one => IsSelected(one.Case, one.Writer));
        Results.Save(folder, "frozen", writes.ToList());
        Results.Save(folder, "frozen", reads.ToList());

        await RunWorkerAsync("write", RunOptions.Today, AppContext.BaseDirectory);
        await Task.WhenAll(RunWorkerAsync("read", RunOptions.Today, AppContext.BaseDirectory), ReadWithPreviousAsync());
        var report = new Report(cases, Results.Load<Written>(folder), Results.Load<Read>(folder));
        return report.Print(options.Verbose);

        bool IsSelected(string name, Party party) => names.Contains(name) && setups.Contains(party.Setup);
    }

    public async Task FreezeAsync()
    {
        await RunWorkerAsync("write", options.Version, AppContext.BaseDirectory);
        await RunWorkerAsync("read", options.Version, AppContext.BaseDirectory);

        // Costs differ in every run, and are not compared between releases.
        var writes = Results.Load<Written>(folder).ConvertAll(static one => one with { AllocatedBytes = 0, ProcessorTime = default });
        new Frozen(Frozen.CurrentFormat, writes, Results.Load<Read>(folder)).Save(options.Frozen, options.Version);
    }

    public void Dispose() => Directory.Delete(folder, recursive: true);

    // Frozen data without its case would never be read again.
    private void RequireCases(List<Frozen> releases)
    {
        if (releases.Count == 0)
        {
            throw new InvalidOperationException($"{options.Frozen} has no frozen release.");
        }

        var frozen = releases.SelectMany(static one => one.Writes).Select(static write => write.Case);
        if (frozen.Except(Corpus.Create().Select(static one => one.Name)).FirstOrDefault() is { } missing)
        {
            throw new InvalidOperationException($"The frozen case {missing} has been renamed or removed. Restore it.");
        }
    }

    private async Task ReadWithPreviousAsync()
    {
        if (options.Previous is { } program)
        {
            var version = AssemblyName.GetAssemblyName(Path.Combine(program, "MultiDc.Client.dll")).Version!.ToString(3);
            await RunWorkerAsync("read", version, program);
        }
    }

    private async Task RunWorkerAsync(string command, string version, string program)
    {
        string[] arguments =
        [
            Path.Combine(program, "MultiDc.StateCorpus.dll"), command,
            "--folder", folder, "--version", version, "--writer", options.Version,
            "--cases", options.Cases, "--setups", options.Setups,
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

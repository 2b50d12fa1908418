using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.Trials.Histories;
using Spectre.Console;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Demo;

/// <summary><c>multidc demo</c>.</summary>
internal static class DemoCommand
{
    /// <summary>The rule that <c>--break</c> can break.</summary>
    public const string BreakReads = "reads-without-read-index";

    public static Command Create()
    {
        var load = new Option<string?>("--load")
        {
            Description = "Load this file: CSV with a header row, or JSON. '-' is standard input. Default: 30,000 generated orders.",
            HelpName = "file",
        };
        var key = new Option<string?>("--key") { Description = "The column of that file that contains the key." };
        var written = new RowFileArguments();
        var folder = new Option<DirectoryInfo?>("--data")
        {
            Description = "The folder for the stores, configurations and logs of the datacenters. It must be new or empty. Default: a new "
                + "folder in ./data.",
        };
        var history = new Option<FileInfo?>("--history") { Description = "Write the history to this file, as NDJSON with one operation per line." };
        var kills = Number("--kills", "How many times to kill and restart the datacenter that leads the most shards.", 1, 0, 1_000);
        var seconds = DurationOption.Create(
            "--seconds", "The minimum time that readers and writers run.", TimeUnit.Seconds, 45, 1, 86_400);
        var shards = Number("--shards", "The number of shards.", 8, 1, 1_024);
        var workers = Number("--workers", "The number of readers, and the number of writers, in each datacenter.", 6, 1, 1_000);
        var increments = Number("--increments",
            "The total number of times that the datacenters increment a shared counter.", 1000, 1, 10_000_000);
        var seed = Number("--seed", "The seed for the random number generator.", 1UL);
        var secure = new Option<bool>("--secure")
        {
            Description = "Encrypt all connections with certificates that the demo creates, and grant the clients only write permission.",
        };
        var breakRule = new Option<string?>("--break")
        {
            Description = $"Deliberately break a rule, to show that the final check detects it: {BreakReads}.",
            Hidden = true,
        };
        breakRule.Validators.Add(static result =>
        {
            if (result.GetValueOrDefault<string?>() is { } rule and not BreakReads)
            {
                result.AddError($"--break {rule}: the only rule that can be broken is {BreakReads}");
            }
        });

        var command = new Command(
            "demo",
            "Run three datacenters on this machine, and kill one under load. At the end, the demo checks everything that clients saw.");
        foreach (var option in new Option[] { load, key, folder, history, kills, seconds, shards, workers, increments, seed, secure, breakRule })
        {
            command.Options.Add(option);
        }

        written.AddTo(command);
        command.SetAction((result, stop) => RunAsync(
            new()
            {
                LoadFile = result.GetValue(load),
                KeyColumn = result.GetValue(key),
                Written = written.OptionsOf(result, result.GetValue(key) ?? ""),
                Folder = result.GetValue(folder)?.FullName ?? Path.GetFullPath(Path.Combine("data", $"demo-{Environment.ProcessId}")),
                HistoryFile = result.GetValue(history)?.FullName,
                Kills = result.GetValue(kills),
                Duration = TimeSpan.FromSeconds(result.GetValue(seconds)),
                Shards = result.GetValue(shards),
                Workers = result.GetValue(workers),
                Increments = result.GetValue(increments),
                Seed = result.GetValue(seed),
                Secure = result.GetValue(secure),
                Break = result.GetValue(breakRule),
            },
            stop));
        return command;
    }

    private static async Task<int> RunAsync(DemoOptions options, CancellationToken stop)
    {
        var rows = DemoDataSet.Read(options);
        PrepareFolder(options.Folder);

        // Check this first. Otherwise a demo of several minutes could end with a history that cannot be written.
        using var history = options.HistoryFile is null ? null : CreateHistory(options.HistoryFile);
        DemoOutcome outcome;
        try
        {
            using IDemoDisplay display = Console.IsOutputRedirected || !AnsiConsole.Profile.Capabilities.Interactive
                ? new PlainDisplay(Console.Out, TimeProvider.System)
                : new LiveDisplay(AnsiConsole.Console, TimeProvider.System);
            await using var run = new DemoRun(options, rows, display, TimeProvider.System);
            outcome = await run.RunAsync(stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Cancelled, $"interrupted, so there is no verdict. The datacenters were stopped. Their files are in {options.Folder}");
        }
        catch (DemoFailedException exception)
        {
            throw new CommandException(ExitCode.Unavailable, exception.Message);
        }

        if (history is not null)
        {
            HistoryFile.Write(history, outcome.History);
            Console.WriteLine($"the history is in {options.HistoryFile}");
        }

        return (int)(outcome.Judge(Console.WriteLine) ? ExitCode.Done : ExitCode.Violation);
    }

    private static void PrepareFolder(string folder)
    {
        try
        {
            if (EmptyFolder.ContentsOf(folder).Any())
            {
                throw new CommandException(
                    ExitCode.DataFolderUnusable, $"{folder} is not empty: the demo needs a new or empty folder");
            }

            PrivateFolder.Create(folder);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"the data folder cannot be used: {exception.Message}");
        }
    }

    private static FileStream CreateHistory(string file)
    {
        try
        {
            return PrivateFile.Create(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"--history: {exception.Message}: name a file that can be written");
        }
    }
}

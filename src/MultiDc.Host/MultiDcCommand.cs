using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.Host.Backups;
using MultiDc.Host.Consul;
using MultiDc.Host.Doctor;
using MultiDc.Host.GlobalGrains;
using MultiDc.Host.HelmTest;
using MultiDc.Host.Locking;
using MultiDc.Host.Playground;
using MultiDc.Host.Running;
using MultiDc.Host.Salvage;
using MultiDc.Host.Setup;
using MultiDc.Host.Shell;
using MultiDc.Host.Stores;
using MultiDc.Host.Streams;
using MultiDc.Trials.Bench;
using MultiDc.Trials.Demo;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Drills.Shop;

namespace MultiDc.Host;

/// <summary>The command <c>multidc</c> with its subcommands.</summary>
internal static class MultiDcCommand
{
    /// <summary>If the silo does not stop within this time, the process ends without it.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(40);

    private const string Description = """
        MultiDc is a strongly consistent key-value store that spans several datacenters, built on Orleans.

        Try it:
          multidc playground                runs three datacenters, with a console that can kill them
          multidc demo                      runs three datacenters on this machine, and kills one
          multidc run                       runs a silo for development, with its data in ./data
          multidc put greeting hello        in another terminal
          multidc get greeting
          multidc help put                  shows the options and examples of a command
        """;

    /// <summary>The end of the help, after the commands.</summary>
    public const string ExitCodes = """
        Exit codes:
          0    success
          1    get: the key does not exist; keyspace show, services, grains, streams, access revoke,
               access token revoke: what you have named does not exist
          2    the command line is invalid
          3    rejected: it did not happen and never will. For example, cas found another value, a
               condition of batch does not hold, the keyspace does not exist, or watch asks for
               changes that are no longer in memory; lock: the lock could not be acquired
          4    unknown: the write may have happened, or may still happen. The next put of the key settles
               it only if it was a batch with the condition 'modified KEY = REVISION'
          5    unavailable: nothing happened, because the request timed out. Try again
          6    demo, drill: clients saw a violation of MultiDc's guarantees; drill: or the trial was
               too weak to prove anything
          7    store, backup: the store or the backup is damaged
          8    doctor: something should be fixed before the next incident;
               access revoke: the user still has access through other roles
          9    lock: the lock was lost while the command ran
          65   load, demo, batch: the file cannot be read or has bad lines; export: some keys or
               values are not text
          69   run, playground: a port is in use, or a service that the silo needs does not answer
          70   a bug in multidc
          73   run, demo, store, certs, backup, init, app: the folder cannot be used; demo: --history
               cannot be written
          74   the output cannot be written, as on a full disk. A write may have happened
          75   run: the silo's cluster has declared it dead. Start it again
          78   the configuration is missing or invalid
          127  lock: the command cannot be started
          130  interrupted. watch exits with code 0 instead, because it runs until it is interrupted
        """;

    /// <summary>The width of the help if no terminal determines it.</summary>
    private const int HelpWidth = 100;

    /// <summary>These commands only print, and may have much to print. So they end when their reader has gone.</summary>
    private static readonly string[] Streaming = ["multidc scan", "multidc watch", "multidc export", "multidc store export"];

    /// <summary>Keys and values may begin with '@' or look like several short options in one. So the parser expands neither.</summary>
    public static ParserConfiguration Parsing => new() { EnablePosixBundling = false, ResponseFileTokenReplacer = null };

    public static RootCommand Create(Surroundings surroundings)
    {
        var root = CreateTree(surroundings);
        foreach (var option in root.Options.OfType<HelpOption>())
        {
            option.Action = new FilledHelp(new() { MaxWidth = surroundings.OutWidth ?? HelpWidth }, CommandExamples.Of, ExitCodes);
        }

        root.Options.OfType<VersionOption>().Single().Action = new VersionAction();
        return root;
    }

    private static RootCommand CreateTree(Surroundings surroundings) => new(Description)
    {
        new Option<bool>("--verbose")
        {
            Description = "Show warnings from libraries, and stack traces for unexpected errors.",
            Recursive = true,
        },
        PlaygroundCommand.Create(surroundings),
        PlaygroundSiloCommand.Create(surroundings),
        Sweeper.CreateCommand(surroundings),
        DemoCommand.Create(),
        DemoSiloCommand.Create(),
        DrillCommand.Create(surroundings),
        DrillPartCommand.Create(),
        CustomersCommand.Create(),
        new InitCommand(surroundings).Create(),
        RunCommand.Create(surroundings),
        BootstrapCommand.Create(surroundings),
        AppCommand.Create(surroundings),
        GetCommand.Create(surroundings),
        PutCommand.Create(surroundings),
        DeleteCommand.Create(surroundings),
        CasCommand.Create(surroundings),
        AddCommand.Create(surroundings),
        BatchCommand.Create(surroundings),
        ScanCommand.Create(surroundings),
        WatchCommand.Create(surroundings),
        LockCommand.Create(surroundings),
        LoadCommand.Create(surroundings),
        ExportCommand.Create(surroundings),
        BenchCommand.Create(surroundings),
        FeatureTestCommand.CreateIfRequested(surroundings) ?? StatusCommand.Create(surroundings),
        ServicesCommand.Create(surroundings),
        new GrainsCommand(surroundings).Create(),
        new StreamsCommand(surroundings).Create(),
        DoctorCommand.Create(surroundings),
        KeyspaceCommand.Create(surroundings),
        AssembleCommand.AddTo(BackupCommand.Create(surroundings), surroundings),
        DatacenterCommand.Create(surroundings),
        SiloCommand.Create(surroundings),
        BalanceCommand.Create(surroundings),
        ReplicaCommand.Create(surroundings),
        AccessCommand.Create(surroundings),
        WhoAmICommand.Create(surroundings),
        StoreCommand.Create(surroundings),
        CertsCommand.Create(surroundings),
        CompletionCommand.Create(surroundings),
        CompletionCommand.CreateSuggest(surroundings),
        HelpCommand.Create(),
    };

    /// <summary>Parses and runs the command line. Every failure ends with an exit code and a short message on standard error.</summary>
    public static async Task<int> InvokeAsync(RootCommand root, IReadOnlyList<string> arguments, Surroundings surroundings, CancellationToken cancellationToken = default)
    {
        var invocation = new InvocationConfiguration
        {
            Output = surroundings.Out,
            Error = surroundings.Error,
            EnableDefaultExceptionHandler = false,
        };
        if (ArgumentText.DescribeProblem(arguments, surroundings.TypedArguments, LockCommand.CountRawWords(root, arguments)) is { } noText)
        {
            Tell(surroundings, $"multidc: {noText}");
            return (int)ExitCode.WrongUsage;
        }

        var parsed = root.Parse(arguments.Count == 0 ? ["--help"] : arguments, Parsing);
        var wantsHelp = parsed.Action is not (null or ParseErrorAction) && !ReferenceEquals(parsed.Action, parsed.CommandResult.Command.Action);
        if (!wantsHelp && UsageProblems.Describe(parsed).ToArray() is { Length: > 0 } problems)
        {
            foreach (var problem in problems)
            {
                Tell(surroundings, $"multidc: {problem}");
            }

            Tell(surroundings, $"See '{HelpCommandOf(parsed.CommandResult.Command)} --help'.");
            return (int)ExitCode.WrongUsage;
        }

        // 'lock' passes signals on to its command, and waits for that without a limit.
        var path = HelpCommandOf(parsed.CommandResult.Command);
        var passesSignals = path == $"multidc {LockCommand.Name}";
        invocation.ProcessTerminationTimeout = passesSignals ? null : StopTimeout;
        using var hangUp = passesSignals ? null : ProcessEvents.TreatHangUpAsTermination();
        var unread = Streaming.Contains(path) && parsed.CommandResult.Children.OfType<OptionResult>().All(IsNoFile)
            ? surroundings.WatchReader() : CancellationToken.None;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, unread);
        try
        {
            using var telemetry = Telemetry.Start(surroundings.Error);
            var exitCode = await parsed.InvokeAsync(invocation, stop.Token).ConfigureAwait(false);
            return arguments.Count == 0 ? (int)ExitCode.WrongUsage : exitCode;
        }
        catch (OperationCanceledException) when (unread.IsCancellationRequested)
        {
            return (int)ExitCode.Done;
        }
        catch (CommandException exception)
        {
            Tell(surroundings, $"multidc: {exception.Message}");
            return (int)exception.ExitCode;
        }
        catch (BackupException exception)
        {
            Tell(surroundings, $"multidc: {exception.Message}");
            return (int)BackupCommand.ExitCodeOf(exception.Error);
        }
        catch (RowFileException exception)
        {
            Tell(surroundings, $"multidc: {exception.Message}");
            return (int)ExitCode.BadInputFile;
        }
        catch (OperationCanceledException)
        {
            Tell(surroundings, "multidc: interrupted");
            return (int)ExitCode.Cancelled;
        }
        catch (Exception exception)
        {
            var verbose = parsed.GetValue<bool>("--verbose");
            Tell(surroundings, verbose
                ? $"multidc: unexpected error: {exception}"
                : $"multidc: unexpected error: {exception.GetType().Name}: {FirstLineOf(exception.Message)} (use --verbose for details)");
            return (int)ExitCode.InternalError;
        }
    }

    private static bool IsNoFile(OptionResult given) => given.Option.Name != "--out";

    private static void Tell(Surroundings surroundings, string line)
    {
        try
        {
            surroundings.Error.WriteLine(line);
        }
        catch (IOException)
        {
            // Standard error is on the full disk too, or its terminal is gone. Only the exit code can tell it now.
        }
    }

    private static string HelpCommandOf(Command command) => command is RootCommand ? "multidc"
        : command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{HelpCommandOf(parent)} {command.Name}" : command.Name;

    private static string FirstLineOf(string message) => message.Split('\n', 2)[0].TrimEnd();
}

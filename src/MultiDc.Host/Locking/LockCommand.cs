using System.CommandLine;
using System.CommandLine.Parsing;
using MultiDc.Client;
using MultiDc.Client.Clocks;
using MultiDc.Client.Locks;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.Host.Locking;

/// <summary><c>multidc lock NAME -- COMMAND</c></summary>
internal static class LockCommand
{
    public const string Name = "lock";

    private const string WordsName = "COMMAND";

    private const string Description = $"""
        Run a command while holding a lock. Put the command after '--'; it runs directly, without a shell. It receives the fencing token in
        {LockedCommand.TokenVariable}, and each signal that would terminate multidc is forwarded to it once. If the lock is lost, the
        command and its children are killed immediately, because the next holder may already be running. On Linux that also happens if
        multidc is killed or stays paused.

        Exits with the command's exit code, or with code 3 if the lock cannot be acquired, 9 if it was lost, and 127 if the command cannot
        be started.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var name = new Argument<string>("NAME") { Description = "The name of the lock, as in IMultiDcLocks." };
        var words = new Argument<string[]>(WordsName) { Description = "The program and its arguments.", Arity = ArgumentArity.ZeroOrMore };
        var keyspace = ClientCommand.KeyspaceOption();
        var wait = DurationOption.Optional(
            "--wait", "How long to wait for the lock. Use 0 to try only once. Default: no limit.", 0, TimeSpan.FromDays(30).TotalSeconds);
        var timeToLive = DurationOption.Create(
            "--ttl", "How long the lock remains held if multidc crashes or loses its connection.", TimeUnit.Seconds, 10,
            LeaseLimits.MinTtl.TotalSeconds, LeaseLimits.MaxTtl.TotalSeconds);
        var commandOnly = new Option<bool>("--signal-command-only")
        {
            Description = "Forward signals only to the command, not to its child processes, so that it can let its current step finish.",
        };
        var waitForAll = new Option<bool>("--wait-for-all")
        {
            Description = "Hold the lock until any processes that the command leaves running have also exited. Linux only.",
        };
        var command = new Command(Name, Description) { name, words, keyspace, wait, timeToLive, commandOnly, waitForAll };
        return command.Connected(surroundings, parsed =>
        {
            // Before '--', an option of the command could pass as one of ours.
            var given = parsed.GetValue(words) ?? [];
            if (given.Length == 0 || parsed.Tokens.SkipWhile(static token => token.Type != TokenType.DoubleDash).Count() <= given.Length)
            {
                throw new CommandException(ExitCode.WrongUsage, "the command must come after '--', as in: multidc lock NAME -- ls -l");
            }

            var job = new LockedCommand(Executable.WordsOf(given, surroundings), parsed.GetValue(commandOnly), parsed.GetValue(waitForAll));
            if (job.WaitsForAll && !LinuxJob.IsPossible)
            {
                throw new CommandException(ExitCode.WrongUsage, $"{waitForAll.Name} needs Linux's list of processes in /proc");
            }

            var options = new LockOptions
            {
                Keyspace = parsed.GetRequiredValue(keyspace),
                TimeToLive = TimeSpan.FromSeconds(parsed.GetValue(timeToLive)),
                Holder = $"{Environment.MachineName}, process {Environment.ProcessId}",
            };
            var patience = parsed.GetValue(wait) is { } seconds ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
            return async (work, cancellationToken) =>
            {
                using var child = new ChildProcess(cancellationToken);
                using var locks = new MultiDcLocks(work.Client, surroundings.Time, Random.Shared.NextDouble);
                var held = await AcquireAsync(
                    locks.WithoutGuards(options), parsed.GetRequiredValue(name), patience, surroundings, child.Stop).ConfigureAwait(false);
                try
                {
                    var running = child.RunAsync(() => Start(job, (DistributedLock)held, options.TimeToLive, surroundings), held.Lost);
                    return await running.ConfigureAwait(false) is { } exitCode ? (ExitCode)exitCode
                        : throw new CommandException(
                            ExitCode.LockLost, $"lock {Shown.Quoted(held.Name)} was lost while the command ran. The command is ended");
                }
                finally
                {
                    await ReleaseAsync(held, surroundings).ConfigureAwait(false);
                }
            };
        });
    }

    /// <summary>How many of the last arguments go to a command as they are, whatever their bytes.</summary>
    public static int CountRawWords(RootCommand root, IReadOnlyList<string> arguments) =>
        arguments is [Name, ..] or ["--verbose", Name, ..] && LinuxJob.IsPossible
            ? root.Parse(arguments, MultiDcCommand.Parsing).GetResult(WordsName)?.Tokens.Count ?? 0 : 0;

    private static IJob Start(LockedCommand command, DistributedLock held, TimeSpan timeToLive, Surroundings surroundings)
    {
        // The watchdog acts after Lost, and before another can have the lock.
        var margin = (long)(timeToLive.TotalSeconds / 20 * BootClock.Instance.TimestampFrequency);
        var token = $"{held.Token.Value}";
        return LinuxJob.IsPossible
            ? new LinuxJob(command, token, () => held.Lease.ValidUntil - margin, surroundings)
            : new PortableJob(command, token);
    }

    private static async Task<IHeldLock> AcquireAsync(
        IMultiDcLocks locks, string name, TimeSpan patience, Surroundings surroundings, CancellationToken cancellationToken)
    {
        try
        {
            if (surroundings.ErrorIsTerminal && patience != TimeSpan.Zero
                && await locks.GetHolderAsync(name, cancellationToken).ConfigureAwait(false) is { } holder)
            {
                surroundings.Error.WriteLine($"waiting for lock {Shown.Quoted(name)}, which is held by {Shown.Quoted(holder.Holder)}");
            }

            return await locks.TryAcquireAsync(name, patience, cancellationToken).ConfigureAwait(false)
                ?? throw new CommandException(ExitCode.Rejected, $"lock {Shown.Quoted(name)} is taken, so the command did not run");
        }
        catch (MultiDcUnavailableException exception)
        {
            throw new CommandException(
                CommandOutcomes.ExitCodeOf(exception.Reason), Outcomes.Describe(exception.Reason, exception.Message), exception);
        }
        catch (ArgumentException exception)
        {
            throw new CommandException(ExitCode.WrongUsage, exception.Message, exception);
        }
    }

    private static async Task ReleaseAsync(IHeldLock held, Surroundings surroundings)
    {
        var wasLost = held.Lost.IsCancellationRequested;
        await using (held.ConfigureAwait(false))
        {
            if (await held.ReleaseAsync().ConfigureAwait(false) is not Applied and var failure && !wasLost)
            {
                surroundings.Error.WriteLine($"multidc: the lock may stay taken until its --ttl is over: {Outcomes.Describe(failure)}");
            }
        }
    }
}

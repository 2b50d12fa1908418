using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc keyspace split</c></summary>
internal static class SplitCommand
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    public static Command Create(Surroundings surroundings)
    {
        var name = new Argument<string>("NAME") { Description = "The keyspace." };
        var shards =
            new Option<int?>("--shards")
            {
                Description = "The new number of shards, for a keyspace with hashed keys. It must be a multiple of the current number.",
                HelpName = "number",
            };
        var points =
            new Option<string?>("--split")
            {
                Description = "Additional keys at which shards begin, for a keyspace with key ranges.",
                HelpName = "key,key...",
            };
        var fromOne = new Option<bool>("--from-one")
        {
            Description = "Allow splitting a keyspace that has only one shard. Its keys will no longer share one log.",
        };
        var yes = new Option<bool>("--yes") { Description = "Do not ask for confirmation." };
        var cancel = new Option<bool>("--cancel") { Description = "Cancel the split in progress and keep the old shards." };
        var connecting = new ConnectOptions(surroundings);
        var command = new Command(
            "split",
            "Increase the number of shards while the keyspace stays online. The command shows the plan, asks for confirmation and waits "
            + "for the split to finish. Ctrl-C does not cancel the split; run the same command to resume waiting.")
        { name, shards, points, fromOne, yes, cancel };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var (keyspace, cancels) = (parsed.GetRequiredValue(name), parsed.GetValue(cancel));
            var order = new SplitOrder
            {
                ShardCount = parsed.GetValue(shards),
                SplitPoints =
                    [.. (parsed.GetValue(points) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.UTF8.GetBytes)],
                FromOne = parsed.GetValue(fromOne),
            };
            if (new[] { order.ShardCount is not null, !order.SplitPoints.IsEmpty, cancels }.Count(static given => given) != 1)
            {
                throw new CommandException(ExitCode.WrongUsage, "specify one of --shards, --split and --cancel");
            }

            return async (work, cancellationToken) =>
            {
                var begun = Require(await (cancels ? work.Client.CancelSplitAsync(keyspace, cancellationToken)
                    : BeginAsync(surroundings, work.Client, keyspace, order, parsed.GetValue(yes), cancellationToken))
                        .ConfigureAwait(false));
                var ended = await WaitAsync(surroundings, work.Client, keyspace, cancellationToken).ConfigureAwait(false);
                if (ended.ShardCount < begun.ShardCount)
                {
                    throw new CommandException(ExitCode.Rejected, $"the split of keyspace {keyspace} was cancelled");
                }

                if (connecting.IsJson(parsed))
                {
                    work.Results.Keyspaces([ended.Keyspace!]);
                }
                else
                {
                    surroundings.Out.WriteLine($"keyspace {keyspace} has {Counted.Of(ended.ShardCount, "shard")}"
                        + (ended.Keyspace!.Split is null ? ", and is not being split" : ". The old ones are erased within ten minutes"));
                }

                return ExitCode.Done;
            };
        });
    }

    private static async Task<SplitReport> BeginAsync(
        Surroundings surroundings, IMultiDcClient client, string name, SplitOrder order, bool isConfirmed,
        CancellationToken cancellationToken)
    {
        var plan = Require(await AskWhenReadyAsync(
            surroundings, () => client.PlanSplitAsync(name, order, cancellationToken), cancellationToken).ConfigureAwait(false));
        if (plan.IsUnderWay || plan.Keyspace is not { } keyspace || plan.ShardCount == keyspace.ShardCount)
        {
            return plan;
        }

        var space = keyspace.FullDatacenters.Select(one => $"{ByteCount.Describe(plan.Bytes * keyspace.ReplicasIn(one))} in {one}");
        var apart = keyspace.Partitioning == Partitioning.Hash ? "without a common {tag}" : "around a new split point";
        var batches = !keyspace.HasTransactions ? ", and no batch" : plan.ShardCount <= TransactionLimits.MaxShards ? ""
            : $".\n           A transaction whose keys lie in more than {TransactionLimits.MaxShards} shards is refused";
        surroundings.Error.WriteLine($"""
            Keyspace {name} goes from {keyspace.ShardCount} to {plan.ShardCount} shards. That cannot be undone.
              space    {string.Join(", ", space)}, until ten minutes after the switch
              pause    writes wait for a few round trips at the switch
              keys     {apart} may end up in different shards, which share no lease or guard{batches}
            """);
        if (!plan.AbsentDatacenters.IsEmpty)
        {
            surroundings.Error.WriteLine(
                $"  down     {string.Join(", ", plan.AbsentDatacenters)}: the free disk space there was not checked. The new shards are "
                + "copied there after the outage");
        }

        if (!isConfirmed)
        {
            Confirmation.RequirePerson(surroundings, "splits the keyspace");
            var answer = await Task.Run(() => Confirmation.Ask(surroundings, "Split it? [y/N] "), CancellationToken.None)
                .WaitAsync(cancellationToken).ConfigureAwait(false);
            if (answer?.ToLowerInvariant() is not ("y" or "yes"))
            {
                throw new CommandException(ExitCode.Cancelled, "nothing was changed");
            }
        }

        return await AskWhenReadyAsync(surroundings, () => client.SplitKeyspaceAsync(name, order, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
    }

    // After a restart, the silos reject a split until the shards have counted their rows.
    private static async Task<SplitReport> AskWhenReadyAsync(
        Surroundings surroundings, Func<Task<SplitReport>> ask, CancellationToken cancellationToken)
    {
        var report = await ask().ConfigureAwait(false);
        if (MustWait(report))
        {
            surroundings.Error.WriteLine($"waiting, because {report.Obstacle}");
        }

        while (MustWait(report))
        {
            await Task.Delay(RetryPause, surroundings.Time, cancellationToken).ConfigureAwait(false);
            report = await ask().ConfigureAwait(false);
        }

        return report;

        static bool MustWait(SplitReport report) => report is { Failure: Rejected, Obstacle: not null };
    }

    private static async Task<SplitReport> WaitAsync(
        Surroundings surroundings, IMultiDcClient client, string name, CancellationToken cancellationToken)
    {
        using var bar = new Bar(surroundings);
        try
        {
            return Require(await client.WaitForSplitAsync(name, bar, cancellationToken).ConfigureAwait(false));
        }
        catch (OperationCanceledException exception)
        {
            throw new CommandException(
                ExitCode.Cancelled,
                "the split continues on the silos. Run the same command to resume waiting, or use --cancel to cancel it", exception);
        }
    }

    private static SplitReport Require(SplitReport report) =>
        report.Failure is { } failure
            ? throw new CommandException(CommandOutcomes.ExitCodeOf(failure), Outcomes.Describe(failure))
            : report;

    /// <summary>One line that changes on a terminal. Elsewhere, a line now and then.</summary>
    private sealed class Bar(Surroundings surroundings) : IProgress<SplitReport>, IDisposable
    {
        private const int Cells = 20;

        // A longer line, such as an error, would wrap and could not be overwritten.
        private const int MaxRedrawnLength = 80;

        private long loggedAt = surroundings.Time.GetTimestamp();
        private int width;

        public void Report(SplitReport value)
        {
            var share = Math.Min(1.0, (double)value.CopiedBytes / Math.Max(1, value.Bytes));
            var line = (value.Failure as Rejected)?.Detail ?? value.Obstacle ?? value.Keyspace?.Split?.Phase switch
            {
                SplitPhase.Cancelling => "cancelling",
                SplitPhase.Switched => "opening the new shards",
                _ => $"[{new string('#', (int)(share * Cells)).PadRight(Cells, '.')}] {100 * share:0} % "
                    + $"of {ByteCount.Describe(value.Bytes)}",
            };
            if (surroundings.ErrorIsTerminal && line.Length <= MaxRedrawnLength)
            {
                surroundings.Error.Write($"\r{line.PadRight(width)}");
                width = line.Length;
            }
            else if (surroundings.Time.GetElapsedTime(loggedAt) >= LoadProgress.LogPeriod)
            {
                loggedAt = surroundings.Time.GetTimestamp();
                surroundings.Error.WriteLine(width > 0 ? $"\r{line}" : line);
                width = 0;
            }
        }

        public void Dispose() => surroundings.Error.Write(width > 0 ? $"\r{new string(' ', width)}\r" : "");
    }
}

using System.CommandLine;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc load FILE --key COLUMN</c></summary>
internal static class LoadCommand
{
    private const int MaxConcurrency = 1024;
    private const int MaxProblemsTold = 20;
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromMilliseconds(250);

    private const string Description = """
        Import the rows of a CSV or JSON file. The key is the content of the key column, and the value is the whole row as JSON. A row is
        invalid if a later, different row has the same key. It is safe to load the same file again.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var file = new Argument<string>("FILE")
        {
            Description =
                "A CSV file with a header line, or a JSON file with objects: one per line, one after the other, or in an array. '-' "
                + "reads standard input.",
        };
        var key = new Option<string>("--key")
        {
            Description = "The column that contains the key.",
            HelpName = "column",
            Required = true,
        };
        var value = new Option<string?>("--value")
        {
            Description = "The column that contains the value, as in files written by 'multidc export', whose keys then keep their times "
                + "to live. Default: the whole row, as JSON.",
            HelpName = "column",
        };
        var writing = new RowFileArguments();
        var onBadLine = new Option<string>("--on-bad-line")
        {
            Description = "How to handle invalid lines. 'stop' checks the whole file first and loads nothing if any line is invalid. "
                + "'skip' reports the invalid lines and loads the rest, so the last row of each key wins.",
            HelpName = "stop|skip",
            DefaultValueFactory = static _ => "stop",
        };
        onBadLine.AcceptOnlyFromAmong("stop", "skip");
        var concurrency = new Option<int>("--concurrency")
        {
            Description = "The maximum number of batches written concurrently. The default increases with the latency to the leaders.",
            HelpName = "count",
            DefaultValueFactory = static _ => BulkWriter.DefaultConcurrency,
        };
        concurrency.RequireRange(1, MaxConcurrency);
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Print the keys and values without connecting or writing anything.",
        };
        var resume = new Option<bool>("--resume")
        {
            Description = "Skip the rows that an interrupted load has already stored. If the rows or the keyspace differ, all rows are "
                + "loaded.",
        };
        var connecting = new ConnectOptions(surroundings);
        var keyspace = ClientCommand.KeyspaceOption();
        var command = new Command("load", Description) { file, key, value, onBadLine, concurrency, resume, dryRun, keyspace };
        writing.AddTo(command);
        return command.Connected(surroundings, connecting, parsed =>
        {
            var stopOnBadLine = parsed.GetValue(onBadLine) == "stop";
            var options = writing.OptionsOf(parsed, parsed.GetRequiredValue(key)) with { ValueColumn = parsed.GetValue(value) };
            var rows = new RowFile(parsed.GetRequiredValue(file), options, surroundings.In);
            var progress = new LoadProgress(surroundings, ProgressPeriod) { IsLogged = true };
            var interrupted = new CancellationTokenSource();
            var conflicts = new KeyConflicts();
            var digest = stopOnBadLine || !rows.IsPipe || parsed.GetValue(resume) ? Check(rows, conflicts, stopOnBadLine, progress) : null;
            var read = stopOnBadLine ? rows.ReadLines() : WithUsableBeginning(rows, surroundings.Error, interrupted.Token);
            var lines = digest is null ? conflicts.Observe(read) : conflicts.Mark(read);
            if (rows.Reading is { } reading)
            {
                surroundings.Error.WriteLine(reading);
            }

            if (parsed.GetValue(dryRun))
            {
                Print(lines, rows, surroundings, parsed.GetValue<bool>("--json"));
                if (digest is null)
                {
                    ReportReplaced(rows, conflicts, progress);
                }

                conflicts.Dispose();
                return null;
            }

            return async (work, cancellationToken) =>
            {
                using var file = rows;
                using var hashes = conflicts;
                await using var interrupting = cancellationToken.Register(interrupted.Cancel).ConfigureAwait(false);
                var topology = connecting.TopologyOf(parsed);
                var loader = new RowLoader(work, parsed.GetRequiredValue(keyspace), surroundings, progress)
                {
                    Concurrency = parsed.GetResult(concurrency) is { Implicit: false } ? parsed.GetValue(concurrency) : null,
                    Digest = digest,
                    Resumes = parsed.GetValue(resume),
                    Addresses = string.Join(' ', topology.Datacenters.SelectMany(static datacenter => datacenter.Gateways)),
                };
                var summary = await loader.LoadAsync(lines, rows.Describe, cancellationToken).ConfigureAwait(false);
                progress.End();
                if (digest is null && summary.FirstFailure is null && !cancellationToken.IsCancellationRequested
                    && ReportReplaced(rows, conflicts, progress) is > 0 and var replaced)
                {
                    var loaded = Math.Max(0, summary.Loaded - replaced);
                    summary = summary with { Loaded = loaded, Skipped = summary.Skipped + replaced, SkippedLines = null };
                }

                var exitCode = Conclude(work.Results, rows, summary, stopOnBadLine, surroundings.Error, cancellationToken);
                if (summary.CheckpointRows > 0)
                {
                    progress.Notice($"To continue after {Counted.Of(summary.CheckpointRows, "row")}, rerun the command with --resume");
                }

                return exitCode;
            };
        });
    }

    /// <summary>Reads the whole file, and ends the command if a line is bad and may not be. Returns the rows to load.</summary>
    private static RowDigest Check(RowFile file, KeyConflicts conflicts, bool stopOnBadLine, LoadProgress progress)
    {
        var found = Examine(conflicts.Observe(file.ReadLines(isReadAgain: true)), progress);
        conflicts.Complete();
        if (conflicts.Count > 0)
        {
            var again = new CheckedRows(found.Rows);
            found = Examine(conflicts.Mark(again.Read(file.ReadLines(isReadAgain: true))), progress);
            if (again.HasChanged)
            {
                throw new CommandException(ExitCode.BadInputFile, $"nothing was loaded: {file.Name} has changed while it was checked");
            }
        }

        progress.End();
        if (!stopOnBadLine || found.Problems == 0)
        {
            return found.Rows;
        }

        foreach (var problem in found.FirstProblems.OrderBy(static one => one.LineNumber))
        {
            progress.Notice(file.Describe(problem));
        }

        throw new CommandException(
            ExitCode.BadInputFile,
            $"nothing was loaded: {file.Name} has {Counted.Of(found.Problems, "bad line")}, "
                + (found.Problems > MaxProblemsTold ? $"of which the first {MaxProblemsTold} are shown above" : "shown above")
                + (found.EndsEarly ? "" : "; --on-bad-line skip loads the others"));
    }

    private static Findings Examine(IEnumerable<RowLine> lines, LoadProgress progress)
    {
        var found = new Findings();
        foreach (var line in lines)
        {
            if (line is not RowProblem problem)
            {
                found.Rows.Add((Row)line);
                progress.Show(found.Rows.Rows, null, "checked");
                continue;
            }

            found.EndsEarly |= problem.EndsFile;
            if (++found.Problems <= MaxProblemsTold)
            {
                found.FirstProblems.Add(problem);
            }
        }

        return found;
    }

    /// <summary>The rows of a pipe are written as they arrive, so only its end shows which ones were replaced.</summary>
    private static long ReportReplaced(RowFile file, KeyConflicts conflicts, LoadProgress progress)
    {
        conflicts.Complete();
        foreach (var problem in conflicts.Problems)
        {
            progress.Notice(file.Describe(problem));
        }

        return conflicts.Count;
    }

    /// <summary>Even when bad lines are passed over, a file without a usable header is told before anything is connected.</summary>
    private static IEnumerable<RowLine> WithUsableBeginning(RowFile file, TextWriter error, CancellationToken cancellationToken)
    {
        var lines = file.ReadLines(cancellationToken: cancellationToken).GetEnumerator();
        var first = lines.MoveNext() ? lines.Current : null;
        if (first is RowProblem { EndsFile: true } problem)
        {
            error.WriteLine(file.Describe(problem));
            throw new CommandException(ExitCode.BadInputFile, $"nothing was loaded: {file.Name} has 1 bad line, shown above");
        }

        return first is null ? [] : AllOf();

        IEnumerable<RowLine> AllOf()
        {
            using (lines)
            {
                yield return first;
                while (lines.MoveNext())
                {
                    yield return lines.Current;
                }
            }
        }
    }

    /// <exception cref="CommandException">The file cannot be read to its end, so not all was printed.</exception>
    private static void Print(IEnumerable<RowLine> lines, RowFile file, Surroundings surroundings, bool json)
    {
        foreach (var line in lines)
        {
            if (line is not Row row)
            {
                var problem = (RowProblem)line;
                surroundings.Error.WriteLine(file.Describe(problem));
                if (problem.EndsFile)
                {
                    throw new CommandException(ExitCode.BadInputFile, $"{file.Name} cannot be read any further");
                }
            }
            else if (json)
            {
                JsonLine.Write(surroundings.Out, writer =>
                {
                    writer.WriteNumber("line", row.LineNumber);
                    writer.WriteString("key", row.Key);
                    writer.WriteString("value", row.ValueJson);
                    if (row.Expires is { } expires)
                    {
                        writer.WriteString("expires", expires);
                    }

                    if (row.IsOfProcess(isOfConsul: false))
                    {
                        writer.WriteBoolean("ofProcess", true);
                    }
                });
            }
            else
            {
                var expiry = row.Expires is { } expires ? $"\texpires {ExpiryColumn.Format(expires)}" : "";
                var remark = row.IsOfProcess(isOfConsul: false) ? "\tleft out: it belongs to a running process" : expiry;
                surroundings.Out.WriteLine($"{Shown.Of(row.KeyBytes)}\t{Shown.Of(row.ValueBytes)}{remark}");
            }
        }
    }

    private static ExitCode Conclude(
        IResultWriter results,
        RowFile file,
        LoadSummary summary,
        bool stopOnBadLine,
        TextWriter error,
        CancellationToken cancellationToken)
    {
        results.Loaded(summary);
        if (cancellationToken.IsCancellationRequested)
        {
            error.WriteLine("multidc: interrupted; loading the file again is harmless");
            return ExitCode.Cancelled;
        }

        if (summary.FirstFailure is var (row, result))
        {
            var key = Shown.Quoted(row.Operation.Key.Span);
            error.WriteLine($"{file.Name}:{row.Line}: key {key} was not loaded: {Outcomes.Describe(result)}");
            return summary.Unknown > 0 ? ExitCode.UnknownOutcome : CommandOutcomes.ExitCodeOf(result);
        }

        if (summary.HasFileChanged)
        {
            error.WriteLine(
                $"multidc: {file.Name}: the file has changed during the load. Only rows that were checked before the change are stored. "
                + "Load it again when nothing is writing to it");
            return ExitCode.BadInputFile;
        }

        return summary.EndedBy is not null || (stopOnBadLine && summary.Skipped > 0) ? ExitCode.BadInputFile : ExitCode.Done;
    }

    private sealed class Findings
    {
        public RowDigest Rows { get; } = new();

        public List<RowProblem> FirstProblems { get; } = [];

        public long Problems { get; set; }

        public bool EndsEarly { get; set; }
    }
}

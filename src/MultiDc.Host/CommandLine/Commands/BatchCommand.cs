using System.CommandLine;
using System.Text;
using MultiDc.Client.Expiring;
using MultiDc.CommandLine.Batches;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc batch [FILE] [--if CONDITION] [--then OPERATION] [--else OPERATION]</c></summary>
internal static class BatchCommand
{
    /// <summary>The longest line of a file. The largest value fits, even if all its characters are escaped.</summary>
    public const int MaxLineCharacters = 8 * KeyLimits.MaxValueBytes;

    private const int MostTold = 1000;
    private const string Description = """
        Run several operations atomically. The 'then' operations run if all conditions hold; otherwise the 'else' operations run.
        The first line of output names the branch that ran, and each following line is the result of an operation. Exits with code 3 if a
        condition does not hold and there is no 'else'.

        Keys that share a {tag} are in the same shard and change at the same revision. Keys in several shards need a keyspace with
        '--transactions on'. Such a batch has no 'else', and the revision that it prints belongs to only one of the shards.

          multidc batch --if 'value {o}state = new' --then 'put {o}state paid' --then 'add {o}count 1' --else 'get {o}state'

        Conditions: exists KEY, absent KEY, value KEY = VALUE; version KEY, created KEY or modified KEY with =, < or > and a number.
        Operations: get KEY, put KEY VALUE, delete KEY, add KEY NUMBER, append KEY VALUE, max KEY NUMBER.
        After a put or an add, 'ttl 90' (seconds) or 'ttl 20m' sets a time to live. An add sets it only if it creates the key.
        In a file, each line is if, then or else, followed by one of these. A comment begins with #. Put words with spaces in double quotes.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var file = new Argument<string?>("FILE")
        {
            Description = "A file with conditions and operations, or '-' for standard input. Those given as options are added after the "
                + "file's.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var conditions = Statements("--if", "A condition.", "condition", BatchSection.If);
        var then = Statements("--then", "An operation to run if all conditions hold.", "operation", BatchSection.Then);
        var otherwise = Statements("--else", "An operation to run if any condition does not hold.", "operation", BatchSection.Else);
        var keyspace = ClientCommand.KeyspaceOption();
        var session = ReadLevelOption.CreateSession();
        var command = new Command("batch", Description) { file, conditions, then, otherwise, keyspace, session };
        return command.Connected(surroundings, parsed =>
        {
            var script = new BatchScript();
            if (parsed.GetValue(file) is { } path)
            {
                Read(script, path, surroundings);
            }

            foreach (var (section, option) in new[] { (BatchSection.If, conditions), (BatchSection.Then, then), (BatchSection.Else, otherwise) })
            {
                foreach (var statement in parsed.GetValue(option) ?? [])
                {
                    script.Add(section, statement);
                }
            }

            if (script.IsEmpty)
            {
                const string Problem = "the batch is empty: specify a FILE, '-' for standard input, or options such as --then";
                throw new CommandException(ExitCode.WrongUsage, Problem);
            }

            var batch = script.ToBatch();
            return async (work, cancellationToken) =>
            {
                var own = parsed.GetValue(session);
                var client = work.ClientIn(own);
                var result = (script.DescribeExcess() ?? ExpiringOperations.DescribeProblem(batch)) is { } problem
                    ? new Rejected(RejectionReason.InvalidArgument, problem)
                    : await client.WriteAsync(parsed.GetRequiredValue(keyspace), batch, work.Remaining, cancellationToken).ConfigureAwait(false);
                work.Results.Batch(batch, result, own?.Token);
                return CommandOutcomes.ExitCodeOf(batch, result);
            };
        });
    }

    private static Option<string[]> Statements(string name, string description, string form, BatchSection section)
    {
        var option = new Option<string[]>(name)
        {
            Description = $"{description} Can be specified more than once.",
            HelpName = form,
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = false,
        };
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens)
            {
                try
                {
                    new BatchScript().Add(section, token.Value);
                }
                catch (BatchStatementException exception)
                {
                    result.AddError($"{name}: {exception.Message}");
                }
            }
        });
        return option;
    }

    private static void Read(BatchScript script, string path, Surroundings surroundings)
    {
        var number = 0;
        try
        {
            // What is no UTF-8 would reach the store as something else.
            using var source = new RowSource(path, surroundings.In);
            using var lines = new StreamReader(source.Read(isReadAgain: false, CancellationToken.None), new UTF8Encoding(false, true));
            foreach (var line in TextLines.Read(lines, MaxLineCharacters))
            {
                number++;
                script.AddLine(line.Length <= MaxLineCharacters
                    ? line : throw new BatchStatementException($"the line is longer than {MaxLineCharacters} characters"));
                if (script.DescribeExcess() is not null)
                {
                    // The batch is rejected, whatever follows.
                    return;
                }
            }
        }
        catch (BatchStatementException exception)
        {
            var problem = exception.Message.Length > MostTold ? $"{exception.Message[..MostTold]}…" : exception.Message;
            throw new CommandException(ExitCode.BadInputFile, $"{(path == "-" ? "standard input" : path)}:{number}: {problem}");
        }
        catch (DecoderFallbackException)
        {
            var name = path == "-" ? "standard input" : path;
            throw new CommandException(ExitCode.BadInputFile, $"{name}:{number + 1}: is not valid UTF-8: save the file as UTF-8");
        }
        catch (IOException exception)
        {
            throw new CommandException(ExitCode.BadInputFile, $"file {path} cannot be read: {exception.Message}");
        }
    }
}

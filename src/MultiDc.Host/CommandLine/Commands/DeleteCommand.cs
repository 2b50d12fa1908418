using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc delete KEY</c>, and <c>multidc delete --prefix PREFIX</c></summary>
internal static class DeleteCommand
{
    private const string Description = """
        Delete a key, or all keys with a prefix. Deleting a key that does not exist is not an error. With --prefix or --all, the command
        shows the number of keys and asks for confirmation. When it is not run in a terminal, these options require --yes.
        """;

    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromMilliseconds(250);

    public static Command Create(Surroundings surroundings)
    {
        var key = new Argument<string?>("KEY")
        {
            Description = $"The key: 1 to {KeyLimits.MaxKeyBytes} bytes of UTF-8.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var prefix = new Option<string?>("--prefix", "-p")
        {
            Description = "Delete all keys that begin with this prefix, instead of a single KEY.",
            HelpName = "prefix",
        };
        var all = new Option<bool>("--all") { Description = "Delete all keys of the keyspace." };
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask for confirmation." };
        var keyspace = ClientCommand.KeyspaceOption();
        var session = ReadLevelOption.CreateSession();
        var command = new Command("delete", Description) { key, prefix, all, yes, keyspace, session };
        command.Validators.Add(result =>
        {
            bool[] targets =
            [
                result.GetResult(key) is { Tokens.Count: > 0 }, result.GetResult(prefix) is { Implicit: false }, result.GetValue(all),
            ];
            if (targets.Count(static isGiven => isGiven) != 1)
            {
                result.AddError("delete needs either a KEY or --prefix, or --all for all keys");
            }
        });
        return command.Connected(surroundings, parsed =>
        {
            var space = parsed.GetRequiredValue(keyspace);
            var own = parsed.GetValue(session);

            // A script's unset variable must not select all keys. A person sees their number first.
            if (parsed.GetValue(prefix) is "" && parsed.GetValue(yes))
            {
                throw new CommandException(ExitCode.WrongUsage, "--prefix is empty. To delete all keys of the keyspace, use --all");
            }

            if ((parsed.GetValue(all) ? "" : parsed.GetValue(prefix)) is not { } beginning)
            {
                return (work, cancellationToken) => DeleteAsync(work, space, parsed.GetValue(key)!, own, cancellationToken);
            }

            var what =
                $"{(beginning.Length == 0 ? "" : $" that begin with {Shown.Quoted(beginning)}")} from keyspace {Shown.Quoted(space)}";
            var isConfirmed = parsed.GetValue(yes);
            if (!isConfirmed)
            {
                Confirmation.RequirePerson(surroundings, $"deletes all keys{what}");
            }

            var range = KeyInterval.OfPrefix(beginning);
            return async (work, cancellationToken) =>
            {
                var client = work.ClientIn(own);
                long? count = null;
                if (!isConfirmed)
                {
                    try
                    {
                        count = await client.CountAsync(space, range, work.Timeout, cancellationToken).ConfigureAwait(false);
                    }
                    catch (MultiDcUnavailableException exception)
                    {
                        // A person cannot confirm a number that is not known.
                        work.Results.Deleted(new(0, null, new(exception.Reason, exception.Message)), own?.Token);
                        return CommandOutcomes.ExitCodeOf(exception.Reason);
                    }

                    if (count > 0)
                    {
                        var question = $"This permanently deletes {Counted.Of(count.Value, "key")}{what}. Type yes to continue: ";
                        var answer = await Task.Run(() => Confirmation.Ask(surroundings, question), CancellationToken.None)
                            .WaitAsync(cancellationToken)
                            .ConfigureAwait(false);
                        if (answer is not ("yes" or "y"))
                        {
                            throw new CommandException(ExitCode.Cancelled, "not confirmed: nothing was deleted");
                        }
                    }
                }

                var progress = new LoadProgress(surroundings, ProgressPeriod, "keys");
                DeletedKeys deleted;
                try
                {
                    deleted = await RangeDeletion.DeleteAsync(
                        client, space, range, work.Timeout, done => progress.Show(done, count, "deleted"), cancellationToken)
                        .ConfigureAwait(false);
                }
                finally
                {
                    progress.End();
                }

                work.Results.Deleted(deleted, own?.Token);
                return deleted.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure.Result)
                    : deleted.Refusal is { } refused ? CommandOutcomes.ExitCodeOf(refused.Reason)
                    : ExitCode.Done;
            };
        });
    }

    private static async Task<ExitCode> DeleteAsync(
        ClientWork work,
        string keyspace,
        string key,
        ReadSession? session,
        CancellationToken cancellationToken)
    {
        var result = await work.ClientIn(session)
            .DeleteAsync(keyspace, Encoding.UTF8.GetBytes(key), work.Remaining, cancellationToken)
            .ConfigureAwait(false);
        work.Results.Write(key, result, session?.Token);
        return CommandOutcomes.ExitCodeOf(result);
    }
}

using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc watch [KEY] [--prefix P] [--from TOKEN]</c></summary>
internal static class WatchCommand
{
    private const string Description = """
        Print changes as they happen, until Ctrl-C. Each line has the revision, put or delete, the key and the value, separated by tabs.
        Each shard's changes arrive in order, exactly once. When it stops, the command prints a token for --from. With --json, each line
        has all changes of one revision, and a token.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var key = new Argument<string?>("KEY") { Description = "The key to watch.", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string?>("--prefix", "-p")
        {
            Description = "Watch all keys that begin with this prefix, instead of a single KEY. Use '' to watch all keys.",
            HelpName = "prefix",
        };
        var from = new Option<string?>("--from")
        {
            Description = "Resume from the token that an earlier watch of the same keys printed. Default: start now.",
            HelpName = "token",
        };
        var limit = new Option<long?>("--limit", "-n") { Description = "Stop after this many changes.", HelpName = "count" };
        limit.RequireRange(1, long.MaxValue);
        from.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && !WatchToken.TryParse(result.Tokens[0].Value, out _))
            {
                result.AddError($"--from: '{result.Tokens[0].Value}' is not a complete watch token");
            }
        });
        var keyspace = ClientCommand.KeyspaceOption();
        var command = new Command("watch", Description) { key, prefix, from, limit, keyspace };
        command.Validators.Add(result =>
        {
            if (result.GetResult(key) is { Tokens.Count: > 0 } == result.GetResult(prefix) is { Implicit: false })
            {
                result.AddError("specify either a KEY or --prefix");
            }
        });
        return command.Connected(surroundings, parsed => (work, cancellationToken) =>
        {
            var filter = parsed.GetValue(prefix) is { } begin ? WatchFilter.Prefix(Encoding.UTF8.GetBytes(begin)) : WatchFilter.Key(Encoding.UTF8.GetBytes(parsed.GetValue(key)!));
            var start = parsed.GetValue(from) is { } token ? WatchStart.After(WatchToken.Parse(token)) : WatchStart.Now;
            return WatchAsync(work, parsed.GetRequiredValue(keyspace), filter, start, parsed.GetValue(limit) ?? long.MaxValue, cancellationToken);
        });
    }

    private static async Task<ExitCode> WatchAsync(ClientWork work, string keyspace, WatchFilter filter, WatchStart start, long left, CancellationToken cancellationToken)
    {
        var token = start.Token;
        try
        {
            await foreach (var batch in work.Client.WatchAsync(keyspace, filter, start, cancellationToken: cancellationToken).ConfigureAwait(false))
            {
                work.Results.Watched(batch);
                token = batch.Token;
                if ((left -= batch.Events.Count) <= 0)
                {
                    break;
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // That is how a watch ends.
        }
        catch (WatchCompactedException exception)
        {
            work.Results.WatchCompacted(exception);
            return ExitCode.Rejected;
        }
        catch (MultiDcUnavailableException exception)
        {
            work.Results.WatchEnded(token);
            work.Results.ScanRefused(exception.Reason, exception.Message);
            return CommandOutcomes.ExitCodeOf(exception.Reason);
        }

        work.Results.WatchEnded(token);
        return ExitCode.Done;
    }
}

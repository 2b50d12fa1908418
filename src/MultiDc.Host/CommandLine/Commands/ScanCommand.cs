using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc scan PREFIX</c></summary>
internal static class ScanCommand
{
    private const int PageEntries = 1000;

    public static Command Create(Surroundings surroundings)
    {
        var prefix = new Argument<string?>("PREFIX")
        {
            Description = "The key prefix. Default: all keys or, with --token, the prefix of the earlier scan.",
            DefaultValueFactory = static _ => null,
        };
        var limit = new Option<long?>("--limit", "-n")
        {
            Description = "Stop after this many keys. If there are more, print a token for --token.",
            HelpName = "count",
        };
        limit.RequireRange(1, long.MaxValue);
        var token = TokenOption();
        var keyspace = ClientCommand.KeyspaceOption();
        var command = new Command(
            "scan",
            "Print keys and values in key order, separated by a tab. The result contains each batch and transaction completely or not at "
            + "all. With --limit or --token, the scan returns single pages instead, which can mix older and newer values.")
        {
            prefix, limit, token, keyspace,
        };
        var snapshot = new SnapshotArguments();
        snapshot.AddTo(command, limit, token);
        snapshot.AddForWatch(command);
        return command.Connected(surroundings, parsed =>
        {
            var begun = parsed.GetValue(token);
            var from = parsed.GetValue(prefix) is { } text ? Encoding.UTF8.GetBytes(text) : begun?.Prefix ?? default;
            var name = parsed.GetRequiredValue(keyspace);
            if (snapshot.OptionsOf(parsed) is { } options)
            {
                return (work, stop) => ReadSnapshotAsync(work, name, from, options, stop);
            }

            if (begun is null && parsed.GetValue(limit) is null)
            {
                return (work, stop) => ScanAllAsync(work, name, from, stop);
            }

            return (work, stop) => ScanAsync(work, name, from, parsed.GetValue(limit) ?? long.MaxValue, begun, stop);
        });
    }

    private static async Task<ExitCode> ScanAllAsync(
        ClientWork work, string keyspace, ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var entry in work.Client.ScanAsync(keyspace, prefix, work.Timeout, cancellationToken).ConfigureAwait(false))
            {
                work.Results.Entry(entry);
            }
        }
        catch (MultiDcUnavailableException exception)
        {
            work.Results.ScanRefused(exception.Reason, exception.Message);
            return CommandOutcomes.ExitCodeOf(exception.Reason);
        }

        work.Results.ScanStopped(null);
        return ExitCode.Done;
    }

    private static async Task<ExitCode> ReadSnapshotAsync(
        ClientWork work, string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions options, CancellationToken cancellationToken)
    {
        KeyspaceSnapshot snapshot;
        try
        {
            snapshot = await work.Client.ReadSnapshotAsync(keyspace, prefix, options, work.Timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception)
        {
            work.Results.ScanRefused(exception.Reason, exception.Message);
            return CommandOutcomes.ExitCodeOf(exception.Reason);
        }

        foreach (var entry in snapshot.Entries)
        {
            work.Results.Entry(entry);
        }

        work.Results.SnapshotEnded(snapshot.Token);
        return ExitCode.Done;
    }

    private static async Task<ExitCode> ScanAsync(ClientWork work, string keyspace, ReadOnlyMemory<byte> prefix, long limit, ScanToken? token, CancellationToken cancellationToken)
    {
        for (var left = limit; ;)
        {
            var page = await work.Client.ScanPageAsync(keyspace, prefix, (int)Math.Min(left, PageEntries), token, work.Timeout, cancellationToken).ConfigureAwait(false);
            if (page.Rejection is { } rejection)
            {
                work.Results.ScanRefused(rejection.Reason, rejection.Detail);
                return CommandOutcomes.ExitCodeOf(rejection.Reason);
            }

            foreach (var entry in page.Entries)
            {
                work.Results.Entry(entry);
            }

            (token, left) = (page.Next, left - page.Entries.Count);
            if (token is null || left == 0)
            {
                work.Results.ScanStopped(token);
                return ExitCode.Done;
            }
        }
    }

    private static Option<ScanToken?> TokenOption() => new("--token")
    {
        Description = "Continue where the scan that printed this token stopped. Keyspace and prefix must be the same.",
        HelpName = "token",
        CustomParser = static result =>
        {
            if (ScanToken.TryParse(result.Tokens[0].Value, out var token))
            {
                return token;
            }

            result.AddError("--token: the scan token was modified, or this version cannot read it");
            return null;
        },
    };
}

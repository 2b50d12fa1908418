using System.CommandLine;
using MultiDc.Client;

namespace MultiDc.CommandLine.Commands;

/// <summary>The options <c>--snapshot</c>, <c>--may-pause-writes</c> and <c>--for-watch</c> of the commands that read a prefix.</summary>
internal sealed class SnapshotArguments
{
    private readonly Option<bool> snapshot = new("--snapshot")
    {
        Description = "Read all keys as they were at one instant. They must fit into 64 MiB of memory.",
    };

    private readonly Option<bool> mayPause = new("--may-pause-writes")
    {
        Description = "With --snapshot: if the keys keep changing, briefly pause the keyspace's writes instead of failing. Requires the "
            + "'write' permission on the whole keyspace.",
    };

    private readonly Option<bool> forWatch = new("--for-watch")
    {
        Description = "Print a token for 'multidc watch --from' after the keys, as --snapshot does. This works however busy the keys are. "
            + "They must fit into 64 MiB of memory.",
    };

    private bool hasForWatch;

    /// <summary>Adds the options to a command, which refuses them together with the conflicting ones.</summary>
    public void AddTo(Command command, params Option[] conflicting)
    {
        command.Options.Add(snapshot);
        command.Options.Add(mayPause);
        command.Validators.Add(result =>
        {
            var isSnapshot = result.GetValue(snapshot);
            if (result.GetValue(mayPause) && !isSnapshot)
            {
                result.AddError("--may-pause-writes requires --snapshot");
            }

            var whole = hasForWatch && result.GetValue(forWatch) ? forWatch : snapshot;
            if (result.GetValue(whole) && Array.Find(conflicting, option => result.GetResult(option) is { Implicit: false }) is { } other)
            {
                result.AddError($"{whole.Name} reads the whole prefix, so it cannot be combined with {other.Name}");
            }
        });
    }

    public void AddForWatch(Command command)
    {
        command.Options.Add(forWatch);
        hasForWatch = true;
    }

    /// <summary>Null if no snapshot was requested.</summary>
    public SnapshotOptions? OptionsOf(ParseResult parsed)
    {
        if (parsed.GetValue(snapshot))
        {
            return new() { MayPauseWrites = parsed.GetValue(mayPause) };
        }

        return hasForWatch && parsed.GetValue(forWatch) ? new() { RequireOneInstant = false } : null;
    }
}

using System.CommandLine;
using MultiDc.Client;

namespace MultiDc.CommandLine.Commands;

/// <summary>The options <c>--snapshot</c> and <c>--may-pause-writes</c> of the commands that read a prefix.</summary>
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

            if (isSnapshot && Array.Find(conflicting, option => result.GetResult(option) is { Implicit: false }) is { } other)
            {
                result.AddError($"--snapshot reads the whole prefix, so it cannot be combined with {other.Name}");
            }
        });
    }

    /// <summary>Null if no snapshot was requested.</summary>
    public SnapshotOptions? OptionsOf(ParseResult parsed) =>
        parsed.GetValue(snapshot) ? new() { MayPauseWrites = parsed.GetValue(mayPause) } : null;
}

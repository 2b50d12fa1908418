using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Routing.Links;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Runs <c>multidc backup</c> with a client that the test has, in a folder of its own.</summary>
internal sealed class BackupRun(IMultiDcClient client, TimeProvider? time = null) : TemporaryBackupFolder
{
    /// <summary>What the commands get instead of the folder.</summary>
    public string? Address { get; init; }

    /// <summary>The client's links, which administrative commands need.</summary>
    public IDatacenterLinks? Links { get; init; }

    /// <summary>The environment that the commands see.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public Task<(int ExitCode, string Out, string Error)> RunAsync(string verb, params string[] arguments) =>
        RunAsync([verb, .. arguments], CancellationToken.None);

    public Task<(int ExitCode, string Out, string Error)> RunAsync(string[] arguments, CancellationToken cancellationToken) =>
        InvokeAsync(["backup", arguments[0], Address ?? Path, .. arguments[1..]], Stream.Null, Stream.Null, cancellationToken);

    /// <summary>Runs any multidc command, which may end with a redirection. Its files are in the run's folder.</summary>
    public async Task FollowAsync(string[] command, int expectedExitCode)
    {
        string[] words =
        [
            .. command.Skip(1)
                .Select(word => System.IO.Path.GetExtension(word) is ".csv" or ".bin" ? System.IO.Path.Combine(Parent.Path, word) : word),
        ];

        // Administrative commands time out if the machine stalls. An operator would repeat them, and a restore needs its checkpoint then.
        Variables.TryAdd("XDG_STATE_HOME", Parent.Path);
        var attempts = 0;
        var (exitCode, _, error) = await Poll.UntilAsync(
            $"an outcome of '{string.Join(' ', command)}'", AttemptAsync, static result => result.ExitCode is not (4 or 5),
            static result => result.Error, MultiDcTestCluster.Patience);
        var wasDroppedEarlier = attempts > 1 && words.Contains("drop") && exitCode == 3;
        Assert.True(exitCode == expectedExitCode || wasDroppedEarlier, $"'{string.Join(' ', command)}' ended with {exitCode}: {error}");

        async Task<(int ExitCode, string Out, string Error)> AttemptAsync()
        {
            attempts++;
            await using var input = words is [.., "<", var source] ? File.OpenRead(source) : Stream.Null;
            await using var output = words is [.., ">", var target] ? File.Create(target) : Stream.Null;
            var arguments = words is [.., "<" or ">", _] ? words[..^2] : words;
            return await InvokeAsync(arguments, input, output, CancellationToken.None);
        }
    }

    /// <summary>For a run that must succeed. Returns what it wrote to both.</summary>
    public async Task<string> DoAsync(string verb, params string[] arguments)
    {
        var (exitCode, output, error) = await RunAsync(verb, arguments);
        Assert.True(exitCode == 0, error);
        return error + output;
    }

    private async Task<(int ExitCode, string Out, string Error)> InvokeAsync(
        string[] arguments, Stream rawInput, Stream rawOutput, CancellationToken cancellationToken)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var surroundings = new Surroundings
        {
            In = rawInput,
            Out = output,
            OpenOut = () => rawOutput,
            Error = TextWriter.Synchronized(error),
            ErrorIsTerminal = false,
            WorkingFolder = Parent.Path,
            Time = time ?? TimeProvider.System,
            Variable = Variables.GetValueOrDefault,
            Connect = (_, _, _) => Task.FromResult(new ClientConnection(client, static () => ValueTask.CompletedTask) { Links = Links }),
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings, cancellationToken);
        return (exitCode, output.ToString().ReplaceLineEndings("\n"), error.ToString().ReplaceLineEndings("\n"));
    }
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Threading.Channels;
using CliWrap;

namespace MultiDc.Testing.Tools;

/// <summary>A started program. Its output is always read, so it never blocks on a pipe. Disposing kills it and its children.</summary>
public sealed class RunningProcess : IAsyncDisposable
{
    private readonly TestProcess start;
    private readonly CancellationTokenSource kill = new();
    private readonly Channel<string> input = Channel.CreateUnbounded<string>();
    private readonly Channel<string> unread = Channel.CreateUnbounded<string>();
    private readonly ConcurrentQueue<string> lines = new();
    private readonly StringBuilder output = new();
    private readonly StringBuilder error = new();
    private readonly Task<ProcessResult> exit;

    internal RunningProcess(TestProcess start)
    {
        this.start = start;
        var running = Cli.Wrap(start.Program)
            .WithArguments(start.Arguments)
            .WithWorkingDirectory(start.Folder)
            .WithEnvironmentVariables(start.Environment)
            .WithValidation(CommandResultValidation.None)
            .WithStandardInputPipe(PipeSource.Create(FeedAsync))
            .WithStandardOutputPipe(Into(output))
            .WithStandardErrorPipe(Into(error))
            .ExecuteAsync(kill.Token);
        Id = running.ProcessId;
        exit = EndAsync(running.Task);
    }

    public int Id { get; }

    /// <summary>True when the program has ended, and all who share its output have closed it.</summary>
    public bool HasExited => exit.IsCompleted;

    /// <summary>The lines of output and error so far, as they arrived.</summary>
    public string All => string.Concat(lines.Select(static line => line + "\n"));

    public IReadOnlyList<string> Lines => lines.ToArray();

    public void Write(string text)
    {
        if (!input.Writer.TryWrite(text))
        {
            throw new InvalidOperationException($"the input of {start} is closed");
        }
    }

    public void WriteLine(string line) => Write(line + "\n");

    public void CloseInput() => input.Writer.TryComplete();

    /// <summary>The next line of output or error. Null after the last one.</summary>
    public Task<string?> ReadLineAsync() => LimitedAsync(FindAsync(""), "a line");

    /// <summary>Reads on to the next line that contains a text. Throws with the output if the program ends first.</summary>
    public async Task<string> WaitForLineAsync(string text) =>
        await LimitedAsync(FindAsync(text), $"'{text}'") ?? throw new InvalidOperationException($"no line has '{text}'. {await exit}");

    public Task<ProcessResult> WaitForExitAsync() => LimitedAsync(exit, "the exit");

    /// <summary>Sends a signal, such as <c>TERM</c> or <c>KILL</c>, to the program alone.</summary>
    public Task SignalAsync(string signal) => TestProcess.SignalAsync(Id, signal);

    /// <summary>Kills the program at once, as a crash would. Its last lines and its exit code can still be read.</summary>
    public void Kill()
    {
        using var process = Process.GetProcessById(Id);
        process.Kill();
    }

    public async ValueTask DisposeAsync()
    {
        await kill.CancelAsync().ConfigureAwait(false);

        // A killed program's task ends as cancelled.
        await ((Task)exit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private PipeTarget Into(StringBuilder text) =>
        PipeTarget.Merge(PipeTarget.ToStringBuilder(text, Encoding.UTF8), PipeTarget.ToDelegate(Add, Encoding.UTF8));

    private void Add(string line)
    {
        lines.Enqueue(line);
        unread.Writer.TryWrite(line);
    }

    private async Task FeedAsync(Stream stream, CancellationToken ended)
    {
        await foreach (var text in input.Reader.ReadAllAsync(ended).ConfigureAwait(false))
        {
            await stream.WriteAsync(Encoding.UTF8.GetBytes(text), ended).ConfigureAwait(false);
            await stream.FlushAsync(ended).ConfigureAwait(false);
        }
    }

    private async Task<ProcessResult> EndAsync(Task<CommandResult> running)
    {
        try
        {
            var result = await running.ConfigureAwait(false);
            return new(start.ToString(), result.ExitCode, output.ToString(), error.ToString(), All);
        }
        finally
        {
            unread.Writer.Complete();
        }
    }

    private async Task<string?> FindAsync(string text) =>
        await unread.Reader.ReadAllAsync().FirstOrDefaultAsync(line => line.Contains(text, StringComparison.Ordinal));

    private async Task<T> LimitedAsync<T>(Task<T> task, string what)
    {
        try
        {
            return await task.WaitAsync(start.Limit).ConfigureAwait(false);
        }
        catch (TimeoutException timeout)
        {
            throw new TimeoutException($"waited {start.Limit} for {what} of {start}:\n{All}", timeout);
        }
    }
}

using System.Diagnostics;
using MultiDc.CommandLine;

namespace MultiDc.Trials.Drills;

/// <summary>
/// A process that a drill starts in the network of a datacenter, like that of a web app. It reads orders from its standard input, one per
/// line, and answers each with a line when it is done. It ends when its input is closed. <see cref="FollowOrdersAsync"/> is the code that
/// runs in the process.
/// </summary>
internal sealed class DrillProcess : IDisposable
{
    private const char Separator = '\t';

    private readonly Process process;
    private readonly string name;
    private readonly Task<string> complaints;
    private readonly SemaphoreSlim turn = new(1);

    private DrillProcess(Process process, string name)
    {
        this.process = process;
        this.name = name;
        complaints = process.StandardError.ReadToEndAsync();
    }

    /// <summary>The process id.</summary>
    public int Id => process.Id;

    /// <summary>Starts this executable again.</summary>
    /// <param name="system">The system of the drill.</param>
    /// <param name="datacenter">The datacenter in whose network it runs.</param>
    /// <param name="command">The command and its arguments.</param>
    public static DrillProcess Start(LocalSystem system, string datacenter, params string[] command) =>
        new(system.StartIn(datacenter, [.. ThisProgram.Command, .. command]), $"{command[0]} in {datacenter}");

    /// <summary>Starts another program in the network of a datacenter.</summary>
    public static DrillProcess StartOther(LocalSystem system, string datacenter, params string[] program) =>
        new(system.StartIn(datacenter, program), $"{Path.GetFileName(program[0])} in {datacenter}");

    /// <summary>Starts a program on this machine, without a network of its own.</summary>
    public static DrillProcess StartHere(string name, params string[] program) => new(
        Process.Start(new ProcessStartInfo(program[0], program[1..])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!,
        name);

    /// <summary>Gives an order and waits until it is done.</summary>
    /// <exception cref="DrillFailedException">The process could not carry it out.</exception>
    public async Task OrderAsync(Order order, CancellationToken stop) =>
        new Answer(await SendAsync(OrderCodec.Format(order), stop)).ThrowIfFailed();

    /// <summary>Gives an order and returns its result.</summary>
    public async Task<TResult> AskAsync<TResult>(Order<TResult> order, CancellationToken stop) =>
        new Answer(await SendAsync(OrderCodec.Format(order), stop)).Read<TResult>();

    /// <summary>Sends a line and returns the answer. Concurrent callers take turns.</summary>
    public async Task<string> SendAsync(string order, CancellationToken stop)
    {
        string? answer;
        await turn.WaitAsync(stop);
        try
        {
            await process.StandardInput.WriteLineAsync(order.AsMemory(), stop);
            await process.StandardInput.FlushAsync(stop);
            answer = await process.StandardOutput.ReadLineAsync(stop);
        }
        catch (IOException exception)
        {
            answer = exception.Message;
        }
        finally
        {
            turn.Release();
        }

        return answer?.Split(Separator, 2) is [var done, var told] && done == order
            ? told
            : throw new DrillFailedException($"{name} did not carry out '{order}' but said '{answer}': {(process.HasExited ? (await complaints).Trim() : "")}");
    }

    /// <summary>Runs in the started process: carries out orders until the input is closed.</summary>
    /// <param name="obey">Carries out an order. Returns null if it does not know the order.</param>
    /// <param name="stop">Cancels the orders.</param>
    public static async Task FollowOrdersAsync(Func<Order, Task<Answer?>> obey, CancellationToken stop)
    {
        while (await Console.In.ReadLineAsync(stop) is { } line)
        {
            Console.WriteLine($"{line}{Separator}{(await AnswerAsync(line, obey)).Line}");
        }
    }

    /// <summary>Carries out the order in a line. A <see cref="DrillFailedException"/> is passed on to the drill.</summary>
    public static async Task<Answer> AnswerAsync(string line, Func<Order, Task<Answer?>> obey)
    {
        try
        {
            return OrderCodec.TryParse(line, out var order) && await obey(order) is { } answer
                ? answer
                : throw new CommandException(ExitCode.WrongUsage, $"'{line}' is no order");
        }
        catch (DrillFailedException exception)
        {
            return Answer.Failed(exception.Message);
        }
    }

    /// <summary>Ends the process at once, as kill -9 does.</summary>
    public void Kill()
    {
        if (!process.HasExited)
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
        }
    }

    public void Dispose()
    {
        Kill();
        process.Dispose();
    }
}

using System.CommandLine;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Connecting;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>Runs <c>multidc status</c> once per second, with this process's client, because new processes would be a load too.</summary>
internal sealed class StatusPoll(DrillSurroundings surroundings, TimeProvider time)
{
    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(130);

    public static bool NamesDegraded(string output, string datacenter) =>
        Regex.IsMatch(output, $@"\b{Regex.Escape(datacenter)}(/\S+)? is degraded");

    /// <summary>Returns the seconds until an output has named the datacenter, or null. The runs overlap if they are slow.</summary>
    public async Task<double?> UntilDegradedAsync(string datacenter, int seconds, CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        return (await Task.WhenAll(Enumerable.Range(1, seconds).Select(PollAsync))).Min();

        async Task<double?> PollAsync(int second)
        {
            try
            {
                await Task.Delay(TimeSpan.FromSeconds(second), time, ending.Token);
                if (!NamesDegraded(await RunAsync(ending.Token).WaitAsync(ending.Token), datacenter))
                {
                    return null;
                }

                await ending.CancelAsync();
                return Math.Round(time.GetElapsedTime(startedAt).TotalSeconds, 1);
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    /// <summary>Returns false if a silo is still degraded or recovering after the longest probation.</summary>
    public async Task<bool> UntilRecoveredAsync(CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        while (Regex.IsMatch(await RunAsync(stop), " is (degraded|recovering): "))
        {
            if (time.GetElapsedTime(startedAt) > LongestRecovery)
            {
                return false;
            }

            await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
        }

        return true;
    }

    private async Task<string> RunAsync(CancellationToken stop)
    {
        using var output = new StringWriter();
        var connection = new ClientConnection(surroundings.Client, static () => ValueTask.CompletedTask) { Links = surroundings.Links };
        var status = StatusCommand.Create(new()
        {
            In = Stream.Null,
            Out = output,
            Error = output,
            ErrorIsTerminal = false,
            WorkingFolder = Directory.GetCurrentDirectory(),
            Connect = (_, _, _) => Task.FromResult(connection),
        });
        var root = new RootCommand { new Option<bool>("--verbose") { Recursive = true }, status };
        try
        {
            await root.Parse(["status", "--config", surroundings.Read<GraySettings>().Configuration])
                .InvokeAsync(new() { Output = output, EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, stop);
            return $"{output}";
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.Unavailable)
        {
            return $"{output}{exception.Message}";
        }
    }
}

using System.Diagnostics;

namespace MultiDc.Trials;

/// <summary>A silo that the demo, a drill or the playground runs: a child process of this executable, with its log.</summary>
/// <param name="name">The datacenter in a demo, where each has one silo. In a drill, the silo's name.</param>
/// <param name="configurationFile">The silo's configuration.</param>
/// <param name="logFile">The file for its output.</param>
internal sealed class SiloProcess(string name, string configurationFile, string logFile) : IDisposable
{
    /// <summary>The command of the child process. It runs a silo until its standard input is closed.</summary>
    public const string SiloCommand = "demo-silo";

    private Process? process;
    private TextWriter? log;

    public string Name => name;

    /// <summary>The hidden command that runs the silo. Its argument is the configuration.</summary>
    public string Command { get; init; } = SiloCommand;

    /// <summary>The id of its last process.</summary>
    public int? Id => process?.Id;

    public bool IsRunning => process is { HasExited: false };

    /// <summary>The processor time that the silo has used, over all its processes.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            if (process is { HasExited: false } running)
            {
                running.Refresh();
                return ended + running.TotalProcessorTime;
            }

            return ended;
        }
    }

    private TimeSpan ended;

    /// <summary>
    /// Starts the process, and writes its output to the log. If this program ends, the process ends too, because its standard input is
    /// closed.
    /// </summary>
    public void Start()
    {
        var start = new ProcessStartInfo(ThisProgram.Command[0], [.. ThisProgram.Command[1..], Command, configurationFile])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        process?.Dispose();
        process = Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start");
        log ??= TextWriter.Synchronized(new StreamWriter(logFile, append: true) { AutoFlush = true });
        process.OutputDataReceived += (_, line) => Write(line.Data);
        process.ErrorDataReceived += (_, line) => Write(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();

        void Write(string? line)
        {
            if (line is not null)
            {
                log.WriteLine(line);
            }
        }
    }

    /// <summary>Stops the silo gracefully, and waits until its process has ended.</summary>
    public async Task StopAsync()
    {
        if (process is { HasExited: false } running)
        {
            running.StandardInput.Close();
            await running.WaitForExitAsync();
        }
    }

    /// <summary>Kills the process (SIGKILL) and waits until it has ended.</summary>
    public async Task KillAsync()
    {
        if (process is { HasExited: false } running)
        {
            running.Refresh();
            ended += running.TotalProcessorTime;
            running.Kill();
            await running.WaitForExitAsync();
        }
    }

    /// <summary>Describes the failure of a process that has ended by itself.</summary>
    public string DescribeExit() => $"{name} ended with exit code {process?.ExitCode}; its log is {logFile}";

    public void Dispose()
    {
        if (process is { HasExited: false } running)
        {
            running.Kill();
        }

        // This also waits for its last lines.
        process?.WaitForExit();
        process?.Dispose();
        log?.Dispose();
    }
}

using System.Diagnostics;

namespace MultiDc.Trials.Launching;

/// <summary>A silo of a <see cref="SiloLauncher"/>: its ports, its files, and its child process. It can start again after an end.</summary>
/// <param name="datacenter">Its datacenter.</param>
/// <param name="number">Its number there, from 1.</param>
/// <param name="root">The folder of all silos.</param>
/// <param name="gatewayPort">Its port for clients.</param>
/// <param name="siloPort">Its port for the silos of its datacenter.</param>
internal sealed class SiloProcess(string datacenter, int number, string root, int gatewayPort, int siloPort) : IDisposable
{
    /// <summary>The hidden command that runs a silo until its standard input is closed. So the silo ends with its parent.</summary>
    public const string SiloCommand = "demo-silo";

    private static readonly TimeSpan HearingPeriod = TimeSpan.FromMilliseconds(100);

    private Process? process;
    private TextWriter? log;
    private long logStart;
    private TimeSpan ended;

    public string Datacenter => datacenter;

    public int Number => number;

    /// <summary>The first silo has the name of its datacenter.</summary>
    public string Name => number == 1 ? datacenter : $"{datacenter}-{number}";

    public int GatewayPort => gatewayPort;

    public int SiloPort => siloPort;

    public string Gateway => $"127.0.0.1:{gatewayPort}";

    public string Folder => Path.Combine(root, Name);

    public string DataFolder => Path.Combine(Folder, "store");

    public string ConfigurationFile => Path.Combine(Folder, "appsettings.json");

    public string LogFile => Path.Combine(Folder, "silo.log");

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

    /// <summary>Starts it as <see cref="SiloCommand"/> of this program.</summary>
    public void Start() => Start([.. ThisProgram.Command, SiloCommand]);

    /// <summary>Starts it, and appends its output to the log. A process that still runs is killed first.</summary>
    /// <param name="program">The executable, and the arguments before the configuration's file.</param>
    public void Start(string[] program)
    {
        Dispose();
        var lines = log = TextWriter.Synchronized(new StreamWriter(LogFile, append: true) { AutoFlush = true });
        logStart = new FileInfo(LogFile).Length;
        var start = new ProcessStartInfo(program[0], [.. program[1..], ConfigurationFile])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        process = Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start");
        process.OutputDataReceived += (_, line) => Write(line.Data);
        process.ErrorDataReceived += (_, line) => Write(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();

        void Write(string? line)
        {
            if (line is not null)
            {
                lines.WriteLine(line);
            }
        }
    }

    /// <summary>All that its last process has printed.</summary>
    public string ReadLog()
    {
        using var file = new FileStream(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite) { Position = logStart };
        using var reader = new StreamReader(file);
        return reader.ReadToEnd();
    }

    /// <summary>Waits until its last process has printed a text.</summary>
    /// <exception cref="InvalidOperationException">It has ended without that. The message has all that it printed.</exception>
    public async Task HearAsync(string text, CancellationToken stop = default)
    {
        var exit = WaitForExitAsync();
        for (var hadEnded = false; !ReadLog().Contains(text, StringComparison.Ordinal); hadEnded = exit.IsCompleted)
        {
            if (hadEnded)
            {
                throw new InvalidOperationException($"{Name} ended with exit code {await exit} and never said '{text}':\n{ReadLog()}");
            }

            await Task.Delay(HearingPeriod, stop);
        }
    }

    /// <summary>Waits until its process has ended, and its last lines are in the log.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> WaitForExitAsync()
    {
        var started = process ?? throw new InvalidOperationException($"{Name} has not been started");
        await started.WaitForExitAsync();
        return started.ExitCode;
    }

    /// <summary>Stops a silo of <see cref="SiloCommand"/> gracefully, and waits until its process has ended.</summary>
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
    public string DescribeExit() => $"{Name} ended with exit code {process?.ExitCode}; its log is {LogFile}";

    /// <summary>Kills the process, and closes the log. The files stay.</summary>
    public void Dispose()
    {
        using var last = process;
        process = null;
        last?.Kill();

        // This also waits for its last lines.
        last?.WaitForExit();
        log?.Dispose();
    }
}

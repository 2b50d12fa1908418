using System.Diagnostics;
using System.Text;

namespace MultiDc.Upgrade.Tests;

/// <summary>A .NET program that runs beside the test and is waited for by what it says.</summary>
internal sealed class TalkingProcess : IDisposable
{
    private readonly Process process;
    private readonly StringBuilder said = new();
    private readonly List<(string Text, TaskCompletionSource<string> Heard)> waits = [];

    public TalkingProcess(string assembly, params string[] arguments)
    {
        process = Process.Start(new ProcessStartInfo("dotnet", [assembly, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        process.OutputDataReceived += (_, line) => Hear(line.Data);
        process.ErrorDataReceived += (_, line) => Hear(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>All that it has said.</summary>
    public string Said
    {
        get
        {
            lock (said)
            {
                return said.ToString();
            }
        }
    }

    /// <summary>Waits for a line with this text that comes from now on, or came already; fails with all that was said when the process ends without it.</summary>
    public async Task<string> HearAsync(string text)
    {
        var heard = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (said)
        {
            if (said.ToString().Split('\n').FirstOrDefault(line => line.Contains(text, StringComparison.Ordinal)) is { } line)
            {
                return line;
            }

            waits.Add((text, heard));
        }

        await Task.WhenAny(heard.Task, process.WaitForExitAsync());
        return heard.Task.IsCompleted ? await heard.Task : throw new InvalidOperationException($"it ended with {process.ExitCode} and never said '{text}':\n{Said}");
    }

    /// <summary>Asks a program that ends with its input to end.</summary>
    public Task CloseInputAsync()
    {
        process.StandardInput.Close();
        return ExitAsync();
    }

    /// <summary>Asks it to end in good time, as an operator does.</summary>
    public Task TerminateAsync()
    {
        using var kill = Process.Start("kill", ["-TERM", process.Id.ToString(System.Globalization.CultureInfo.InvariantCulture)]);
        return ExitAsync();
    }

    /// <summary>Waits for its end, which must be a good one.</summary>
    public async Task ExitAsync()
    {
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"it ended with {process.ExitCode}:\n{Said}");
    }

    /// <summary>Waits for its end, whichever it is.</summary>
    public async Task<(int ExitCode, string Said)> EndAsync()
    {
        await process.WaitForExitAsync();
        return (process.ExitCode, Said);
    }

    public void Dispose()
    {
        if (!process.HasExited)
        {
            process.Kill();
            process.WaitForExit();
        }

        process.Dispose();
    }

    private void Hear(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (said)
        {
            said.Append(line).Append('\n');
            foreach (var (text, heard) in waits)
            {
                if (line.Contains(text, StringComparison.Ordinal))
                {
                    heard.TrySetResult(line);
                }
            }
        }
    }
}

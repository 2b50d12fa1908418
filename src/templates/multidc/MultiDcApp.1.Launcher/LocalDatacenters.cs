using System.Collections.Concurrent;
using System.Diagnostics;

namespace MultiDcApp._1.Launcher;

/// <summary>Runs MultiDc's playground, and the web application in each of its datacenters.</summary>
internal sealed class LocalDatacenters : IDisposable
{
    public static readonly string[] Names = ["dc1", "dc2", "dc3"];

    private readonly HttpClient playgroundApi = new() { BaseAddress = new("http://127.0.0.1:8090/api/playground/datacenters/") };
    private readonly ConcurrentDictionary<string, Process> applications = new();
    private Process? playground;

    /// <summary>Returns false if the playground exits. It has then printed the reason.</summary>
    public async Task<bool> StartAllAsync()
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        playground = Run("multidc", ["playground"], line =>
        {
            Console.WriteLine(line);
            if (line.Contains("The playground is ready", StringComparison.Ordinal))
            {
                ready.TrySetResult();
            }
        });
        if (await Task.WhenAny(ready.Task, playground.WaitForExitAsync()) != ready.Task)
        {
            return false;
        }

        Array.ForEach(Names, StartApplication);
        return true;
    }

    /// <summary>Kills both processes of a datacenter without a graceful shutdown, as a power failure would.</summary>
    public async Task KillAsync(string name)
    {
        KillApplication(name);
        (await playgroundApi.PostAsync($"{name}/kill", null)).EnsureSuccessStatusCode();
        Console.WriteLine($"{name} is killed.");
    }

    public async Task StartAsync(string name)
    {
        (await playgroundApi.PostAsync($"{name}/restart", null)).EnsureSuccessStatusCode();
        if (!applications.TryGetValue(name, out var application) || application.HasExited)
        {
            StartApplication(name);
        }
    }

    public void Dispose()
    {
        Array.ForEach(Names, KillApplication);

        // The playground's silos then stop, and its data is deleted.
        using var process = Interlocked.Exchange(ref playground, null);
        process?.Kill();
        playgroundApi.Dispose();
    }

    private static Process Run(string program, string[] arguments, Action<string> onLine)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var process = Process.Start(start)!;
        process.OutputDataReceived += (_, output) =>
        {
            if (output.Data is { } line)
            {
                onLine(line);
            }
        };
        process.BeginOutputReadLine();
        return process;
    }

    // The launch profile of the same name has the datacenter's ports.
    private void StartApplication(string name)
    {
        var project = (string)AppContext.GetData("WebProject")!;
        var configuration = (string)AppContext.GetData("Configuration")!;
        string[] arguments = ["run", "--no-build", "--project", project, "--configuration", configuration, "--launch-profile", name];
        applications[name] = Run("dotnet", arguments, line => Console.WriteLine($"{name}: {line}"));
    }

    private void KillApplication(string name)
    {
        if (applications.TryRemove(name, out var application))
        {
            application.Kill(entireProcessTree: true);
            application.Dispose();
        }
    }
}

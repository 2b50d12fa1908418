using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace MultiDc.EndToEnd.Tests.Playground;

/// <summary>The real <c>multidc playground</c>, when it has said that it is ready.</summary>
internal sealed partial class RunningPlayground : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private RunningPlayground(Dictionary<string, string?> environment, string[] options) =>
        Process = new TestProcess("dotnet", [HostProcess.HostAssembly, "playground", .. options]) { Environment = environment }.Start();

    public RunningProcess Process { get; }

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public string Output => Process.All;

    public string Console => Said("console");

    public string Folder => Said("data and logs");

    public static async Task<RunningPlayground> StartAsync(Dictionary<string, string?> environment, params string[] options)
    {
        var playground = new RunningPlayground(environment, options);
        try
        {
            await playground.Process.WaitForLineAsync("The playground is ready");
            playground.Http.BaseAddress = new(playground.Console);
            return playground;
        }
        catch
        {
            await playground.DisposeAsync();
            throw;
        }
    }

    /// <summary>A process whose parent has died can stay in the table, if the first process of a container collects none.</summary>
    public static bool Runs(int processId)
    {
        try
        {
            return !File.ReadAllText($"/proc/{processId}/stat").Contains(") Z ", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>What it has printed behind a label.</summary>
    public string Said(string label) => Labelled().Matches(Output).Single(line => line.Groups[1].Value == label).Groups[2].Value;

    public Task<JsonElement> DescribeAsync() => Http.GetFromJsonAsync<JsonElement>("api/playground");

    /// <summary>The ids of its silos and of its sweeper.</summary>
    public int[] FindChildren() =>
    [
        .. Directory.GetDirectories("/proc").Select(Path.GetFileName).Where(static name => name!.All(char.IsAsciiDigit))
            .Select(static name => int.Parse(name!)).Where(IsChild),
    ];

    public async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (!await holds())
        {
            Assert.True(Stopwatch.GetElapsedTime(startedAt) < Patience, $"waited in vain until {what}. The playground said: {Output}");
            await Task.Delay(100);
        }
    }

    /// <summary>Signals the playground alone. Its sweeper has the same output, so this waits for that too.</summary>
    public async Task<ProcessResult> EndAsync(string signal)
    {
        await Process.SignalAsync(signal);
        return await Process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (Runs(Process.Id))
        {
            await EndAsync("KILL");
        }

        await Process.DisposeAsync();
        Http.Dispose();
    }

    private bool IsChild(int processId)
    {
        try
        {
            return File.ReadLines($"/proc/{processId}/status").Contains($"PPid:\t{Process.Id}");
        }
        catch (IOException)
        {
            // It has just ended.
            return false;
        }
    }

    [GeneratedRegex(@"^(\S.*?)  +(\S+)$", RegexOptions.Multiline)]
    private static partial Regex Labelled();
}

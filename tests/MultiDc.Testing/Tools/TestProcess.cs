namespace MultiDc.Testing.Tools;

/// <summary>A program that a test runs. No shell reads its arguments.</summary>
public sealed class TestProcess(string program, params string[] arguments)
{
    /// <summary>The <c>dotnet</c> that runs the tests.</summary>
    public static string Dotnet => System.Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";

    public string Program => program;

    public IReadOnlyList<string> Arguments => arguments;

    /// <summary>The working folder.</summary>
    public string Folder { get; init; } = Directory.GetCurrentDirectory();

    /// <summary>Variables besides the test's own. Null removes one.</summary>
    public Dictionary<string, string?> Environment { get; init; } = [];

    /// <summary>How long each wait for a line or for the exit may take. It is there so that a hang fails with the output.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(10);

    public static bool IsOnPath(string name) => (System.Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries).Any(folder => File.Exists(Path.Combine(folder, name)));

    /// <summary>Sends a signal, such as <c>TERM</c>, to a process that the test has started.</summary>
    public static async Task SignalAsync(int processId, string signal) =>
        (await new TestProcess("sh", "-c", $"kill -{signal} {processId}").RunAsync().ConfigureAwait(false)).EnsureSuccess();

    /// <summary>Starts the program, and leaves its input open. Throws a <c>Win32Exception</c> if there is no such program.</summary>
    public RunningProcess Start() => new(this);

    /// <summary>Runs the program to its end, whatever its exit code. Its input ends after <paramref name="input"/>.</summary>
    public async Task<ProcessResult> RunAsync(string input = "")
    {
        var process = Start();
        await using (process.ConfigureAwait(false))
        {
            process.Write(input);
            process.CloseInput();
            return await process.WaitForExitAsync().ConfigureAwait(false);
        }
    }

    /// <summary>For constructors and attributes, which cannot await.</summary>
    public ProcessResult Run() => RunAsync().GetAwaiter().GetResult();

    public override string ToString() => string.Join(' ', arguments.Prepend(program));
}

/// <summary>How a program has ended. <c>All</c> has the lines of output and error as they arrived.</summary>
public sealed record ProcessResult(string Command, int ExitCode, string Output, string Error, string All)
{
    /// <summary>Throws with all that the program wrote, unless the exit code is 0.</summary>
    public ProcessResult EnsureSuccess() => ExitCode == 0 ? this : throw new InvalidOperationException(ToString());

    public override string ToString() => $"{Command} ended with exit code {ExitCode}:\n{All}";
}

using System.Diagnostics;
using System.Text;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>
/// Somebody with a shell and an empty home folder, who does what a page says. NuGet is configured as for whoever runs the tests, and what
/// it has unpacked before is there, but for packages of MultiDc.
/// </summary>
internal sealed class Newcomer : IAsyncDisposable
{
    private const string Done = "the command has ended with";
    private const string Install = "dotnet msbuild infra/install.proj";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    // Under tests/run.sh, prepare.sh has packed them before all tests, by infra/pack.sh.
    private static readonly string? PreparedPackages =
        Environment.GetEnvironmentVariable("TEST_RESULTS") is { } results ? Path.Combine(results, "packages") : null;

    private readonly ITestOutputHelper output;
    private readonly TemporaryFolder home = new();
    private readonly RunningProcess shell;
    private readonly string asBefore;
    private readonly List<string> staying = [];

    public Newcomer(ITestOutputHelper output)
    {
        this.output = output;
        var user = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        var packages = Environment.GetEnvironmentVariable("NUGET_PACKAGES");
        var unpackedBefore = packages ?? Path.Combine(user, ".nuget", "packages");
        asBefore = packages is null ? $"env -u NUGET_PACKAGES HOME='{user}' " : $"env NUGET_PACKAGES='{packages}' HOME='{user}' ";
        Unpacked = Directory.CreateDirectory(home.File(".nuget/packages")).FullName;
        foreach (var package in Directory.GetDirectories(unpackedBefore))
        {
            if (Path.GetFileName(package) is var name && !name.StartsWith("multidc", StringComparison.Ordinal))
            {
                Directory.CreateSymbolicLink(Path.Combine(Unpacked, name), package);
            }
        }

        if (Path.Combine(user, ".nuget", "NuGet", "NuGet.Config") is var configuration && File.Exists(configuration))
        {
            Directory.CreateDirectory(home.File(".nuget/NuGet"));
            File.Copy(configuration, home.File(".nuget/NuGet/NuGet.Config"));
        }

        // At a terminal curl shows its progress only when it writes to a file.
        File.WriteAllText(home.File(".curlrc"), "silent\nshow-error\n");

        var start = new TestProcess("bash", "--noprofile", "--norc") { Folder = Repository.Root, Limit = Patience };
        start.Environment["HOME"] = home.Path;
        start.Environment["NUGET_PACKAGES"] = Unpacked;
        start.Environment["PATH"] = $"{home.File(".dotnet/tools")}:{Environment.GetEnvironmentVariable("PATH")}";
        foreach (var (name, value) in new[]
        {
            ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"), ("DOTNET_NOLOGO", "1"), ("DOTNET_GENERATE_ASPNET_CERTIFICATE", "false"),

            // The pages' commands must not reach the caller's own system.
            ("MULTIDC_CONFIG", ""), ("MULTIDC_CONNECTION", ""),

            // What a build leaves running would hold on to this home.
            ("MSBUILDDISABLENODEREUSE", "1"),

            // One compiler server for this home. The first "dotnet run" starts it, so it ends with the group of that job.
            ("UseSharedCompilation", "true"), ("SharedCompilationId", $"{Path.GetFileName(home.Path)}-compiler"),

            // Each new home would download the list of all vulnerabilities.
            ("NuGetAudit", "false"),
        })
        {
            start.Environment[name] = value;
        }

        shell = start.Start();

        // Jobs have groups of their own, as at a terminal.
        shell.WriteLine("set -m; exec 2>&1");
    }

    /// <summary>Where NuGet unpacks packages for this home.</summary>
    public string Unpacked { get; }

    /// <summary>Where a file in the home folder is.</summary>
    public string PathOf(string name) => home.File(name);

    /// <summary>Puts the built <c>multidc</c> on the PATH, for pages whose reader has installed it before.</summary>
    public void LinkTool()
    {
        Directory.CreateDirectory(home.File(".dotnet/tools"));
        File.CreateSymbolicLink(home.File(".dotnet/tools/multidc"), Path.ChangeExtension(HostProcess.HostAssembly, null));
    }

    /// <summary>The processes that the reader has started, which are those of the shell's jobs and their descendants.</summary>
    public IEnumerable<int> FindProcesses() => ProcessPorts.DescendantsOf(shell.Id);

    /// <summary>Does all that a section says.</summary>
    public async Task FollowAsync(IReadOnlyList<Step> steps)
    {
        foreach (var step in steps)
        {
            if (step.IsProgram)
            {
                await File.WriteAllTextAsync(Path.Combine((await DoAsync("pwd")).Text.Trim(), "Program.cs"), step.Text);
            }
            else if (step.Stays)
            {
                await DoAsync($"{step.Text} > {home.File($"run-{staying.Count + 1}.log")} 2>&1 &");
                staying.Add((await DoAsync("echo $!")).Text.Trim());
            }
            else if (step.Answer is { } answer)
            {
                await AskAsync(step.Text, answer);
            }
            else if (step.Text == Install)
            {
                // No test builds in the clone, because others run its programs.
                var pack = Directory.Exists(PreparedPackages)
                    ? $"cp -R '{PreparedPackages}'"
                    : $"{asBefore}dotnet pack infra/packages.slnf -c Release --no-build -o";
                var (exitCode, text) = await DoAsync($"{pack} '{home.File("multidc-packages")}' && MultiDcIsPacked=true {Install}");
                Assert.True(exitCode == 0, text);
            }
            else
            {
                var (exitCode, text) = await DoAsync(step.Text);
                Assert.True(exitCode == 0, $"{step.Text} ended with {exitCode}: {text}");
            }
        }
    }

    /// <summary>
    /// Stops the programs that go on until they are stopped, as Ctrl-C does. It is another signal, because a program ignores Ctrl-C if the
    /// tests were started in the background.
    /// </summary>
    public async Task InterruptAsync()
    {
        await DoAsync($"for job in {string.Join(' ', staying)}; do kill -TERM -- \"-$job\"; done; wait {string.Join(' ', staying)}");
        staying.Clear();
    }

    /// <summary>Ends all that was started and is still running.</summary>
    public async ValueTask DisposeAsync()
    {
        await DoAsync("for group in $(jobs -p); do kill -9 -- \"-$group\"; done");
        shell.CloseInput();
        await shell.WaitForExitAsync();
        await shell.DisposeAsync();
        var near = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 1 };
        foreach (var log in Directory.GetFiles(home.Path, "*.log", near))
        {
            output.WriteLine($"== {log}\n{string.Join('\n', (await File.ReadAllLinesAsync(log)).TakeLast(40))}");
        }

        home.Dispose();
    }

    // A program that was just started refuses or does not answer at first, and then nothing has happened: so the question is asked again.
    private async Task AskAsync(string question, string answer)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            var askedAt = Stopwatch.GetTimestamp();
            var (_, text) = await DoAsync(question);
            if (text.Split('\n').Any(line => line.StartsWith(answer, StringComparison.Ordinal)))
            {
                return;
            }

            Assert.True(Stopwatch.GetElapsedTime(startedAt) < Patience / 2, $"{question} did not answer {answer}, but {text}");

            // Each start of multidc takes a processor from the silos that it waits for. So a costly question is asked seldom.
            var pause = 2 * Stopwatch.GetElapsedTime(askedAt);
            await Task.Delay(TimeSpan.FromTicks(Math.Clamp(pause.Ticks, ShortestPause.Ticks, LongestPause.Ticks)));
        }
    }

    private async Task<(int ExitCode, string Text)> DoAsync(string command)
    {
        var quoted = command.Replace("'", "'\\''", StringComparison.Ordinal);
        shell.WriteLine($"eval '{quoted}' </dev/null; printf '\\n{Done} %s\\n' $?");
        var startedAt = Stopwatch.GetTimestamp();
        var said = new StringBuilder();
        while (await shell.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(Done, StringComparison.Ordinal))
            {
                output.WriteLine($"$ {command}  [{Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} s]\n{said}");
                return (int.Parse(line[Done.Length..]), said.ToString());
            }

            said.AppendLine(line);
        }

        throw new InvalidOperationException($"the shell ended with {command}: {said}");
    }
}

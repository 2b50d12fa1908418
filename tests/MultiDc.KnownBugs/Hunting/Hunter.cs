using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc.KnownBugs;

/// <summary>Runs the simulator, or the tests, of the test build with one bug awake or none.</summary>
internal sealed partial class Hunter(TestBuild build) : IDisposable
{
    private const string Clean = "no violation";

    /// <summary>A run that takes so long has found nothing: the bug keeps the simulator itself from ending.</summary>
    private static readonly TimeSpan RunLimit = TimeSpan.FromMinutes(2);

    private readonly ConcurrentStack<SimulatorProcess> idle = new();

    /// <summary>Looks for a bug seed by seed.</summary>
    public async Task<Finding> HuntAsync(KnownBugFile bug, int seeds)
    {
        var startedAt = Stopwatch.GetTimestamp();
        if (bug.TestProject is not null)
        {
            return await TestAsync(bug, isAwake: true);
        }

        var finding = await RunAsync(bug, bug.FirstSeed, isAwake: true);
        for (var i = 1; i < seeds && finding is { IsFound: false, Detail: Clean }; i++)
        {
            finding = await RunAsync(bug, bug.FirstSeed + (ulong)i, isAwake: true);
        }

        return finding with { Elapsed = Stopwatch.GetElapsedTime(startedAt) };
    }

    /// <summary>Runs the recorded seed. A change of the product changes what seeds draw, so the hunt begins anew if that fails.</summary>
    public async Task<Finding> FindAgainAsync(KnownBugFile bug, int seeds) =>
        bug.Seed is { } seed && await RunAsync(bug, seed, isAwake: true) is { IsFound: true } found ? found : await HuntAsync(bug, seeds);

    /// <summary>Runs one seed, with the bug awake or, to see that the bug is what is found, asleep.</summary>
    public async Task<Finding> RunAsync(KnownBugFile bug, ulong seed, bool isAwake)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var simulator = idle.TryPop(out var started) ? started : new(build);
        var (code, said) = await simulator.RunAsync(isAwake ? bug.Id : null, $"{bug.World} run --seed {seed}", RunLimit);
        if (simulator.HasExited)
        {
            simulator.Dispose();
        }
        else
        {
            idle.Push(simulator);
        }

        return Read(bug, code, said, startedAt);
    }

    /// <summary>Runs the tests that show the bug.</summary>
    public async Task<Finding> TestAsync(KnownBugFile bug, bool isAwake)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var project = Path.Combine(build.Folder, bug.TestProject!);
        string[] arguments = ["test", project, "--configuration", "Release", "--no-build", "--filter", bug.TestFilter!, "--logger", "console;verbosity=normal"];
        var (code, said) = await Child.RunAsync("dotnet", arguments, build.Folder, isAwake ? bug.Id : null, RunLimit);
        if (!PassedTest().IsMatch(said) && !FailedTest().IsMatch(said))
        {
            throw new KnownBugException($"{bug.Name}: no test ran:\n{said}");
        }

        var failed = FailedTest().Match(said);
        return new(bug, null, code == 0 ? null : failed.Success ? NameOf(failed.Groups[1].Value) : "the tests did not end", said, Stopwatch.GetElapsedTime(startedAt));
    }

    public void Dispose()
    {
        while (idle.TryPop(out var simulator))
        {
            simulator.Dispose();
        }
    }

    private static string NameOf(string test) => test.StartsWith("MultiDc.", StringComparison.Ordinal) ? test.Split('.')[^1] : test;

    private static Finding Read(KnownBugFile bug, int code, string said, long startedAt)
    {
        var elapsed = Stopwatch.GetElapsedTime(startedAt);
        var violation = Violation().Match(said);
        return violation.Success ? new(bug, ulong.Parse(violation.Groups["seed"].Value, CultureInfo.InvariantCulture), violation.Groups["check"].Value, violation.Groups["detail"].Value, elapsed)
            : code is 0 or -1 ? new(bug, null, null, code == 0 ? Clean : "the run did not end", elapsed)
            : throw new KnownBugException($"{bug.Name}: the simulator ended with {code}:\n{said}");
    }

    [GeneratedRegex(@"^VIOLATION in seed (?<seed>\d+) after \S+ s: (?<check>\w+): (?<detail>.*)$", RegexOptions.Multiline)]
    private static partial Regex Violation();

    // A test is told by its full name, or by the sentence that is its display name.
    [GeneratedRegex(@"^\s*Failed (.+?) \[", RegexOptions.Multiline)]
    private static partial Regex FailedTest();

    [GeneratedRegex(@"^\s*Passed .+? \[", RegexOptions.Multiline)]
    private static partial Regex PassedTest();
}

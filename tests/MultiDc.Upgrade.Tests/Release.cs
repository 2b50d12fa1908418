namespace MultiDc.Upgrade.Tests;

/// <summary>A built version of MultiDc: its silo and the program of <c>MultiDc.Upgrade.Client</c>, compiled against it.</summary>
/// <param name="Name">What to call it.</param>
/// <param name="Silo">The path of <c>multidc.dll</c>.</param>
/// <param name="Client">The path of the program.</param>
/// <param name="Bank">The path of its sample bank.</param>
internal sealed record Release(string Name, string Silo, string Client, string Bank)
{
    public static Release Today { get; } = new(
        "today's",
        Repository.PathOf("src", "MultiDc.Host", "bin", "Release", "net11.0", "multidc.dll"),
        Repository.PathOf("tests", "MultiDc.Upgrade.Client", "bin", "Release", "net11.0", "MultiDc.Upgrade.Client.dll"),
        Repository.PathOf("tests", "MultiDc.Bank", "bin", "Release", "net11.0", "multidc-bank.dll"));

    /// <summary>The releases in <c>releases.txt</c>, oldest first.</summary>
    public static IReadOnlyList<(string Version, string Commit)> All { get; } =
    [
        .. File.ReadLines(Repository.PathOf("tests", "MultiDc.Upgrade.Tests", "releases.txt"))
            .Where(static line => line.Length > 0 && char.IsAsciiDigit(line[0]))
            .Select(static line => line.Split(' '))
            .Select(static words => (words[0], words[1])),
    ];

    /// <summary>The commit of the previous release, which is the only one that runs beside today's build.</summary>
    public static string PreviousCommit => All[^1].Commit;

    /// <summary>Why the previous release cannot be built here; null when it can.</summary>
    public static string? NoHistory { get; } =
        new TestProcess("git", "-C", Repository.Root, "cat-file", "-e", PreviousCommit + "^{commit}").Run().ExitCode == 0
            ? null
            : "the history of this checkout does not reach back to the previous release: fetch it whole (git fetch --unshallow)";

    /// <summary>The previous release, from the repository's history. <c>prepare.sh</c> builds it, unless it has done so before.</summary>
    public static async Task<Release> PreviousAsync()
    {
        var version = All[^1].Version;
        var prepared = await new TestProcess("bash", Repository.PathOf("tests", "MultiDc.Upgrade.Tests", "prepare.sh"), version).RunAsync();
        var folder = prepared.EnsureSuccess().Output.TrimEnd('\n');
        return new(
            $"release {version}",
            Path.Combine(folder, "silo", "multidc.dll"),
            Path.Combine(folder, "client", "MultiDc.Upgrade.Client.dll"),
            Path.Combine(folder, "bank", "multidc-bank.dll"));
    }

    /// <summary>The folder with the libraries that an application of the previous release has.</summary>
    public string Libraries => Path.GetFullPath(Path.Combine(Client, "..", "..", "..", "libraries"));

    public TestProcess Command(params string[] arguments) => new("dotnet", [Silo, .. arguments]);

    public TestProcess Program(params string[] arguments) => new("dotnet", [Client, .. arguments]);

    public override string ToString() => Name;
}

/// <summary>A test that needs the previous release; skipped, with the reason, where the history lacks it.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EarlierReleaseFactAttribute : FactAttribute
{
    public EarlierReleaseFactAttribute() => Skip = Release.NoHistory;
}

/// <summary>Like <see cref="EarlierReleaseFactAttribute"/>, for a test with several cases.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EarlierReleaseTheoryAttribute : TheoryAttribute
{
    public EarlierReleaseTheoryAttribute() => Skip = Release.NoHistory;
}

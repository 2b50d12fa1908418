namespace MultiDc.Upgrade.Tests;

/// <summary>Runs <c>infra/release.sh</c> in a small scratch repository, whose API has changed again since the commit to release.</summary>
[Trait("Group", "scripts")]
public sealed class ReleaseScriptTests : IDisposable
{
    private const string Releases = "tests/MultiDc.Upgrade.Tests/releases.txt";
    private const string Kustomization = "infra/deploy/base/kustomization.yaml";
    private const string ChartFile = "infra/deploy/chart/Chart.yaml";
    private const string Frozen = "tests/MultiDc.Upgrade.Tests/Frozen";
    private const string Corpus = "tests/MultiDc.StateCorpus";
    private const string Protocol = "src/MultiDc.Client/Abstractions/SiloProtocol.cs";

    private readonly TemporaryFolder folder = new();

    public ReleaseScriptTests()
    {
        Write("infra/release.sh", File.ReadAllText(Repository.PathOf("infra", "release.sh")));
        Write("infra/functions.sh", File.ReadAllText(Repository.PathOf("infra", "functions.sh")));
        Write("infra/pack.sh", "#!/bin/sh\nmkdir -p \"$1\" && git -C \"${0%/*}\" rev-parse HEAD >\"$1/packed\"\n");
        Write($"{Frozen}/freeze.sh", "#!/bin/sh\nmkdir -p \"$1\" && git -C \"${0%/*}\" rev-parse HEAD >\"$1/frozen\"\n");
        Write($"{Corpus}/freeze.sh", "mkdir -p \"$2\" && echo states >\"$2/$1\"\n");
        Write(Protocol, "const int Current = 9;\nconst int Minimum = 8;\nconst string MinimumRelease = \"1.8.0\";\n");
        Write("Directory.Build.props", "<Version>1.9.0</Version>\n");
        Write("CHANGELOG.md", "# Changelog\n\n## 1.9.0\n\nNot released yet.\n\n- A feature\n");
        Write(Releases, "1.8.0 abc\n");
        Write(Kustomization, "newTag: \"1.9.0\"\n");
        Write(ChartFile, "version: 1.9.0\nappVersion: 1.9.0\nkubeVersion: 1.9.0\n");
        Write("a/packages.lock.json", """{ "Other": "[1.9.0, )", "MultiDc.Raft": "[1.9.0, )" }""");
        Write("a/PublicAPI.Shipped.txt", "#nullable enable\nFormat = 1\nKept");
        Write("a/PublicAPI.Unshipped.txt", "#nullable enable\n*REMOVED*Format = 1\nAdded\nFormat = 2\n");
        Run("chmod", "+x", "infra/pack.sh", $"{Frozen}/freeze.sh").EnsureSuccess();
        Git("init");
        Commit();

        Write("a/PublicAPI.Unshipped.txt", "#nullable enable\n*REMOVED*Format = 1\nAdded\nFormat = 3\n");
        Write("b/PublicAPI.Shipped.txt", "");
        Write("b/PublicAPI.Unshipped.txt", "Later\n");
        Write("infra/pack.sh", "#!/bin/sh\nmkdir -p \"$1\" && touch \"$1/half\" && exit 1\n");
        Commit();
    }

    [Fact]
    public void The_named_commit_is_shipped_packed_and_frozen_and_later_changes_stay_unshipped()
    {
        var commit = Git("rev-parse", "HEAD~");
        RunScript("1.9.0 HEAD~").EnsureSuccess();

        Assert.Equal("#nullable enable\nAdded\nFormat = 2\nKept\n", Read("a/PublicAPI.Shipped.txt"));
        Assert.Equal("#nullable enable\n*REMOVED*Format = 2\nFormat = 3\n", Read("a/PublicAPI.Unshipped.txt"));
        Assert.Equal("Later\n", Read("b/PublicAPI.Unshipped.txt"));
        Assert.Matches(
            $"## 1.10.0\n\nNot released yet.*\n\n## 1.9.0\n\nReleased on 2026-01-31 from commit {commit[..8]}.\n\n- A feature\n",
            Read("CHANGELOG.md"));
        Assert.Equal($"1.8.0 abc\n1.9.0 {commit}\n", Read(Releases));
        Assert.Equal("<Version>1.10.0</Version>\n", Read("Directory.Build.props"));
        Assert.Equal("newTag: \"1.10.0\"\n", Read(Kustomization));
        Assert.Equal("version: 1.10.0\nappVersion: 1.10.0\nkubeVersion: 1.9.0\n", Read(ChartFile));
        Assert.Equal("""{ "Other": "[1.9.0, )", "MultiDc.Raft": "[1.10.0, )" }""", Read("a/packages.lock.json"));
        Assert.Equal($"{commit}\n", Read("artifacts/1.9.0/packed"));
        Assert.Equal($"{commit}\n", Read($"{Frozen}/1.9.0/frozen"));
        Assert.Equal("states\n", Read($"{Corpus}/Frozen/1.9.0"));
        Assert.Equal("const int Current = 10;\nconst int Minimum = 9;\nconst string MinimumRelease = \"1.9.0\";\n", Read(Protocol));
    }

    [Fact]
    public void Packing_can_be_skipped_and_the_next_version_can_be_chosen()
    {
        RunScript("--no-pack --next 2.0.0 1.9.0").EnsureSuccess();

        Assert.Equal("<Version>2.0.0</Version>\n", Read("Directory.Build.props"));
        Assert.False(Directory.Exists(folder.File("artifacts")));
        Assert.Equal($"{Git("rev-parse", "HEAD")}\n", Read($"{Frozen}/1.9.0/frozen"));
    }

    [Fact]
    public void A_release_whose_data_cannot_be_frozen_changes_nothing()
    {
        Write($"{Frozen}/freeze.sh", "#!/bin/sh\nmkdir -p \"$1\" && touch \"$1/half\" && exit 1\n");
        Commit();
        RequireRefusal("--no-pack 1.9.0", 1, "freezing failed");
    }

    [Theory]
    [InlineData("--no-pack", 64, "usage:")]
    [InlineData("v1.9", 64, "is not a version")]
    [InlineData("1.9.0 --force", 64, "there is no option")]
    [InlineData("1.9.0 --next", 64, "is not a version")]
    [InlineData("1.9.0 --next 1.9.0", 64, "must be later")]
    [InlineData("1.9.0 missing", 65, "there is no commit")]
    [InlineData("1.8.0", 65, "already been released")]
    [InlineData("2.0.0", 65, "has version '1.9.0'")]
    [InlineData("1.9.0", 1, "packing failed")]
    public void A_refused_or_failed_release_changes_nothing(string arguments, int exitCode, string reason) =>
        RequireRefusal(arguments, exitCode, reason);

    [Fact]
    public void Uncommitted_changes_are_not_overwritten()
    {
        Write("a/PublicAPI.Unshipped.txt", "Draft\n");
        RequireRefusal("1.9.0 HEAD~", 65, "a/PublicAPI.Unshipped.txt");
    }

    [Fact]
    public void A_commit_outside_the_current_branch_is_refused() =>
        RequireRefusal($"1.9.0 {Git("commit-tree", "HEAD^{tree}", "-m", "Unrelated")}", 65, "not in the history");

    public void Dispose() => folder.Dispose();

    private void RequireRefusal(string arguments, int exitCode, string reason)
    {
        var before = Describe();
        var ended = RunScript(arguments);
        Assert.True(ended.ExitCode == exitCode && ended.Error.Contains(reason, StringComparison.Ordinal), ended.ToString());
        Assert.Equal(before, Describe());

        string Describe() => Git("status", "--porcelain") + Git("diff") + Git("worktree", "list");
    }

    private string Read(string path) => File.ReadAllText(folder.File(path));

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(folder.File(path))!);
        folder.File(path, text);
    }

    private void Commit()
    {
        Git("add", ".");
        Git("commit", "-m", "Change");
    }

    private string Git(params string[] arguments) =>
        Run("git", ["-c", "user.name=Test", "-c", "user.email=test@example.com", .. arguments]).EnsureSuccess().Output.Trim();

    private ProcessResult RunScript(string arguments) => Run("bash", ["infra/release.sh", .. arguments.Split(' ')]);

    // Neither the user's settings nor the repository of a running Git hook may take part.
    private ProcessResult Run(string program, params string[] arguments) => new TestProcess(program, arguments)
    {
        Folder = folder.Path,
        Environment =
        {
            ["GIT_CONFIG_GLOBAL"] = "/dev/null",
            ["GIT_DIR"] = null,
            ["GIT_WORK_TREE"] = null,
            ["GIT_INDEX_FILE"] = null,
            ["GIT_COMMITTER_DATE"] = "2026-01-31T12:00:00Z",
        },
    }.Run();
}

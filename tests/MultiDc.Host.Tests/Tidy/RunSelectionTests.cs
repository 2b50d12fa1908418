namespace MultiDc.Host.Tests.Tidy;

/// <summary>Which tests the options of tests/run.sh and tests/orleans.sh select.</summary>
[Trait("Tier", "system")]
[Trait("Group", "scripts")]
public sealed class RunSelectionTests : IDisposable
{
    private const string FailedMethods = "(FullyQualifiedName=N.C.Theory|FullyQualifiedName=N.C+Inner.Named)";

    private readonly RunSandbox sandbox = new();

    public void Dispose() => sandbox.Dispose();

    [Fact]
    public async Task The_checks_need_no_preparation()
    {
        await sandbox.RunAsync("tests/run.sh --checks", exitCode: 0);

        Assert.Equal(["test Host seed=fixed Check=true&Tier!=long"], sandbox.Calls.Skip(1));
    }

    [Fact]
    public async Task The_gate_runs_the_checks_first_and_only_once()
    {
        await sandbox.RunAsync("tests/run.sh --gate", exitCode: 0);

        Assert.Collection(
            sandbox.Tests,
            static call => Assert.Matches("Host .* Check=true", call),
            static call => Assert.Matches("Host .*&Check!=true", call),
            static call => Assert.Matches("Server .*&Check!=true", call));
    }

    [Theory]
    [InlineData("--gate")]
    [InlineData("--ci")]
    public async Task A_failed_check_stops_the_run(string mode)
    {
        var output = await sandbox.RunAsync($"HOST_TESTS=fail tests/run.sh {mode}", exitCode: 1);

        Assert.Contains("Check=true", Assert.Single(sandbox.Calls.Skip(1)));
        Assert.Contains("left out, because the checks failed: gate", output);
    }

    [Fact]
    public async Task A_failure_is_printed_before_the_next_job_ends()
    {
        var output = await sandbox.RunAsync("HOST_TESTS=fail tests/run.sh", exitCode: 1);

        Assert.Matches("Host.quick .* FAILED\ndetails of Host\nServer.quick .* passed\n", output);
    }

    [Fact]
    public async Task The_report_has_the_times_of_each_job_of_this_run()
    {
        await sandbox.RunAsync("tests/run.sh --checks", exitCode: 0);

        var output = await sandbox.RunAsync("HOST_TESTS=fail tests/run.sh", exitCode: 1);

        Assert.Matches(@"processor \(s\)\n((Host|Server)\.quick +4 +\d+ +\d+\n){2}the slowest tests", output);
    }

    [Fact]
    public async Task A_filter_arrives_unchanged_and_only_matching_projects_are_prepared()
    {
        const string filter = """A|DisplayName~"it's" \($x *""";
        sandbox.Environment["FILTER"] = filter;

        await sandbox.RunAsync("MATCHING=Server tests/run.sh --filter \"$FILTER\"", exitCode: 0);

        Assert.Equal(["prepare Server", $"test Server seed=fixed Tier!=long&({filter})"], sandbox.Calls.Skip(1));
    }

    [Theory]
    [InlineData("MATCHING=None tests/run.sh --filter A", 64, "no test matches")]
    [InlineData("MATCHING=Server tests/run.sh Host --filter A", 64, "no test matches")]
    [InlineData("MATCHING=None tests/run.sh --checks --filter A", 64, "no test matches")]
    [InlineData("MATCHING=invalid tests/run.sh --filter '(A'", 1, "Incorrect format")]
    [InlineData("tests/run.sh --filter", 64, "needs an expression")]
    [InlineData("tests/run.sh --gate --filter A", 64, "cannot be combined")]
    [InlineData("tests/run.sh --failed --checks", 64, "cannot be combined")]
    [InlineData("tests/run.sh --failed", 0, "no failed tests")]
    [InlineData("tests/orleans.sh 10.x", 64, "name one version")]
    public async Task A_command_that_runs_no_tests_says_why(string command, int exitCode, string reason)
    {
        Assert.Contains(reason, await sandbox.RunAsync(command, exitCode));
        Assert.Empty(sandbox.Tests);
    }

    [Fact]
    public async Task Failed_methods_run_again_with_their_seed_until_they_pass()
    {
        await sandbox.RunAsync("HOST_TESTS=fail MULTIDC_FIRST_SEED=77 tests/run.sh Host Server", exitCode: 1);
        await sandbox.RunAsync("HOST_TESTS=fail tests/run.sh --failed", exitCode: 1);

        await sandbox.RunAsync("MULTIDC_FIRST_SEED=5 tests/run.sh --failed", exitCode: 0);

        Assert.Equal(["prepare Host", $"test Host seed=77 Tier!=long&{FailedMethods}"], sandbox.Calls.Skip(1));
        Assert.Contains("no failed tests", await sandbox.RunAsync("tests/run.sh --failed", exitCode: 0));
    }

    [Theory]
    [InlineData("tests/run.sh Host", 0)]
    [InlineData("tests/run.sh Host --filter Good", 1)]
    [InlineData("MULTIDC_FIRST_SEED=5 tests/run.sh Host", 1)]
    public async Task Only_a_pass_with_the_same_tests_and_seed_clears_a_failure(string passingRun, int remaining)
    {
        await sandbox.RunAsync("HOST_TESTS=fail tests/run.sh Host", exitCode: 1);
        await sandbox.RunAsync(passingRun, exitCode: 0);

        await sandbox.RunAsync("tests/run.sh --failed", exitCode: 0);

        Assert.Equal(remaining, sandbox.Tests.Length);
    }

    [Theory]
    [InlineData("HOST_TESTS=crash tests/run.sh")]
    [InlineData("HOST_TESTS=vanish tests/run.sh --filter A")]
    public async Task After_a_crash_the_whole_job_runs_again(string command)
    {
        await sandbox.RunAsync(command, exitCode: 1);
        var crashed = sandbox.Tests[0];

        await sandbox.RunAsync("tests/run.sh --failed", exitCode: 0);

        Assert.Equal([crashed], sandbox.Tests);
    }

    [Fact]
    public async Task Failed_tests_that_no_longer_exist_are_reported_once()
    {
        await sandbox.RunAsync("HOST_TESTS=fail tests/run.sh", exitCode: 1);

        Assert.Contains("renamed", await sandbox.RunAsync("MATCHING=None tests/run.sh --failed", exitCode: 1));
        Assert.Contains("no failed tests", await sandbox.RunAsync("tests/run.sh --failed", exitCode: 0));
    }

    [Theory]
    [InlineData("pass", 0)]
    [InlineData("fail", 1)]
    public async Task Another_version_of_Orleans_is_tested_in_a_copy(string ending, int exitCode)
    {
        await sandbox.RunAsync($"HOST_TESTS={ending} tests/orleans.sh 11.0.0-rc.1", exitCode);

        Assert.Contains("-p:OrleansVersions=[11.0.0-rc.1]", sandbox.Calls[0]);
        Assert.Equal(["test Host seed=fixed Orleans=internals&Tier!=long"], sandbox.Tests);
        Assert.Contains("no failed tests", await sandbox.RunAsync("test ! -e built && tests/run.sh --failed", exitCode: 0));
    }
}

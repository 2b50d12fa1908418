namespace MultiDc.Host.Tests.Tidy;

/// <summary>How the scripts behind the tests schedule groups, wait for silos and clean up.</summary>
[Trait("Tier", "system")]
[Trait("Group", "scripts")]
public sealed class RunScriptTests
{
    [Theory]
    [InlineData("ci", "left out")]
    [InlineData("all", "passed")]
    public async Task Only_CI_leaves_out_groups_after_33_minutes_and_a_failure_stops_no_other_group(string mode, string last)
    {
        var output = await RunAsync($$"""
            run_part() { SECONDS=$((SECONDS + 11 * 60)); [ "$1" != a ]; }
            run_parts {{mode}} gate a b c >/dev/null || echo "code $?"
            printf '%s\n' "${summary[@]}"
            """);

        Assert.Matches($"^code 1\ngate: passed.*\na: FAILED.*--group a\nb: passed.*\nc: {last}", output);
    }

    [Fact]
    public async Task The_commit_decides_the_seeds_and_the_order_of_the_groups()
    {
        var output = await RunAsync("""
            all_groups() { printf '%s\n' a b c; }
            for commit in 0000000001ff 0000000008ff ffffffffffff; do echo "$(first_seed_of $commit)" $(groups_of $commit); done
            """);

        Assert.Equal("10000 b c a\n80000 c a b\n10995116277750000 a b c", output);
    }

    [Fact]
    public async Task A_plain_dotnet_test_runs_the_quick_tier() => Assert.Equal(
        await RunAsync("unset TEST_PART TEST_FILTER; filter_of Raft.quick"),
        await RunAsync("dotnet msbuild tests/MultiDc.Raft.Tests -nologo -getProperty:VSTestTestCaseFilter"));

    [Theory]
    [InlineData("INT")]
    [InlineData("TERM")]
    [InlineData("KILL")]
    public async Task An_interrupted_run_stops_its_detached_processes_and_no_others(string signal)
    {
        // The detached process holds the pipe, so cat returns only when that process has ended.
        var output = await RunAsync($$"""
            sleep 600 >/dev/null 2>&1 &
            stranger=$!
            env --default-signal bash -c '
                source tests/scripts/cleanup.sh
                clean_up_on_exit
                env -i setsid --fork sh -c "echo started; kill -{{signal}} $$; sleep 60; echo survived"
                sleep 60 & wait' | cat
            kill $stranger && echo spared
            """);

        Assert.Equal("started\nspared", output);
    }

    [Fact]
    public async Task A_local_silo_counts_as_started_however_much_it_logs_afterwards()
    {
        using var folder = new TemporaryFolder();
        var output = await RunAsync($$"""
            source infra/local/silos.sh
            set -o pipefail
            cd '{{folder.Path}}'
            silo_folder() { pwd; }
            echo 0 >log-start
            { echo 'silo a of dc1 serves on gateway'; seq 500000; } >silo.log
            for silo in a b; do silo_serves $silo && echo yes || echo no; done
            """);

        Assert.Equal("yes\nno", output);
    }

    private static async Task<string> RunAsync(string script)
    {
        var bash = new TestProcess("bash", "-c", $"cd \"$0\"\nsource tests/scripts/steps.sh\n{script}", Repository.PathOf());
        return (await bash.RunAsync()).EnsureSuccess().Output.Trim();
    }
}

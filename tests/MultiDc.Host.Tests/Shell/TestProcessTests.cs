namespace MultiDc.Host.Tests.Shell;

/// <summary>The tests' own way to run programs. If it lost an exit code or left a child behind, other tests would not notice.</summary>
[Trait("Tier", "system")]
public sealed class TestProcessTests
{
    [Fact]
    public async Task Input_arguments_output_and_exit_code_arrive_unchanged()
    {
        var ended = await new TestProcess("sh", "-c", "cat; printf '%s|' \"$@\" >&2; exit 3", "sh", "", "a \"b\\").RunAsync("é\r\nx");
        Assert.Equal((3, "é\r\nx", "|a \"b\\|"), (ended.ExitCode, ended.Output, ended.Error));
        Assert.Throws<InvalidOperationException>(() => ended.EnsureSuccess());
    }

    [Fact]
    public async Task A_program_that_ends_before_a_line_fails_the_wait_with_its_output()
    {
        await using var process = new TestProcess("sh", "-c", "read word; echo $word >&2").Start();
        process.WriteLine("broken");
        Assert.Contains("broken", (await Assert.ThrowsAsync<InvalidOperationException>(() => process.WaitForLineAsync("ready"))).Message);
    }

    [Fact]
    public async Task Disposing_kills_the_children_too()
    {
        using var folder = new TemporaryFolder();
        (await new TestProcess("mkfifo", folder.File("pipe")).RunAsync()).EnsureSuccess();

        // The reader ends when nobody has the pipe open any more.
        await using var reader = new TestProcess("cat", "pipe") { Folder = folder.Path, Limit = TimeSpan.FromMinutes(1) }.Start();
        await using (new TestProcess("sh", "-c", "exec >pipe; sleep 600 & echo started; wait") { Folder = folder.Path }.Start())
        {
            await reader.WaitForLineAsync("started");
        }

        Assert.Equal(0, (await reader.WaitForExitAsync()).ExitCode);
    }
}

using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Shell;

/// <summary>Lines of bash, with multidc as a process of its own and one real silo.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed partial class ShellProcessTests(ShellProcessTests.Silo silo) : IClassFixture<ShellProcessTests.Silo>, IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task A_command_under_a_lock_gets_arguments_input_token_and_signals_and_gives_its_exit_code()
    {
        // The token of the first holder is smaller. Its shell ends at the signal, but a child goes on, and so does the lock.
        var output = await RunAsync("""
            touch sh && chmod +x sh
            multidc lock job -- sh -c 'exec 2>/dev/null; trap "exit 42" TERM
                (trap "touch told" TERM; echo $MULTIDC_LOCK_TOKEN >first; while [ -e sh -a ! -e leave ]; do sleep 0.05; done) & wait' &
            until [ -s first ]; do sleep 0.05; done
            kill -TERM $!
            until [ -e told ]; do sleep 0.05; done
            multidc lock job --wait 0 -- echo wrong; echo $?
            touch leave; wait $!; echo $?
            echo input | multidc lock job -- sh -c '[ $MULTIDC_LOCK_TOKEN -gt $(cat first) ] && cat && yes "$1" | head -1' sh '$a  *'
            """);

        Assert.Equal("multidc: lock 'job' is taken, so the command did not run\n3\n42\ninput\n$a  *\n", output);
    }

    [Fact]
    public async Task A_lost_lock_ends_the_command_and_its_children()
    {
        // A child that lived on would keep the output open. If the machine stands still, the watchdog may be first and say so.
        var output = await RunAsync("""
            multidc lock lost --ttl 5s -- sh -c '(env -i setsid sleep 600 & echo $! >helper); touch held; sleep 600; echo wrong' 2>log &
            until [ -e held ] || ! kill -0 $! 2>/dev/null; do sleep 0.05; done
            multidc delete 'multidc.lock/{lost}' >/dev/null
            wait $!; code=$?; grep -v 'not renewed any more' log; echo $code
            [ ! -s helper ] || ended $(cat helper) || { echo the helper runs; kill $(cat helper); }
            """);

        Assert.Equal("multidc: lock 'lost' was lost while the command ran. The command is ended\n9\n", output);
    }

    [Fact]
    public async Task A_reader_that_has_gone_ends_a_watch_and_a_full_disk_is_no_bug()
    {
        var output = await RunAsync("""
            multidc watch quiet 2>/dev/null | true; echo ${PIPESTATUS[0]}
            multidc export >/dev/full; echo $?
            multidc help >/dev/full 2>&1; echo $?
            """);

        Assert.Equal("0\nmultidc: standard output is not complete: No space left on device\n74\n74\n", output);
    }

    [Fact]
    public async Task Bash_completes_with_the_printed_script()
    {
        var output = await RunAsync("""
            source <(multidc completion bash)
            COMP_WORDS=(multidc keyspace dr) COMP_CWORD=2
            _multidc multidc dr keyspace; echo "${COMPREPLY[@]}"
            """);

        Assert.Equal("drop dropped\n", output);
    }

    private async Task<string> RunAsync(string lines)
    {
        var script = folder.File("multidc", $"#!/bin/sh\nexec dotnet '{RealCommand.Assembly}' \"$@\"\n");
        var bash = new TestProcess("bash", "-c", $"exec 2>&1; mkdir bin; install '{script}' bin; PATH=$PWD/bin:$PATH\n{Functions}\n{lines}")
        {
            Folder = folder.Path,
            Limit = TimeSpan.FromMinutes(3),
            Environment =
            {
                ["MULTIDC_CONNECTION"] = $"Gateways=127.0.0.1:{silo.Ports.Gateway};Timeout=60",
                ["MULTIDC_CONFIG"] = "", ["MULTIDC_CA"] = "", ["MULTIDC_IDENTITY"] = "", ["LC_ALL"] = "C",
            },
        };
        return (await bash.RunAsync()).Output;
    }

    public sealed class Silo : IAsyncLifetime, IDisposable
    {
        private readonly TemporaryFolder folder = new();
        private RunningSilo? running;

        internal FreePorts Ports { get; } = FreePorts.Find();

        public async Task InitializeAsync() =>
            running = await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(Ports, Path.Combine(folder.Path, "data")));

        public async Task DisposeAsync() => await (running?.DisposeAsync() ?? ValueTask.CompletedTask);

        public void Dispose() => folder.Dispose();
    }
}

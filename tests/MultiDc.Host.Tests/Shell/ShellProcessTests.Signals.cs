namespace MultiDc.Host.Tests.Shell;

// What 'multidc lock' does with signals, and what happens to its command if it cannot do anything.
public sealed partial class ShellProcessTests
{
    // The program 'job' notes the signals that it gets. It runs until the file 'go' is deleted.
    private const string Functions = """
        await() { local end=$((SECONDS + 60)); until "$@"; do ((SECONDS < end)) || { echo "never: $*"; rm go; exit; }; sleep 0.05; done; }
        ended() { ! grep -qs '^State:.[^Z]' /proc/$1/status; }
        noted() { [ $(wc -l <$2) -ge $1 ]; }
        touch go; install /dev/stdin bin/job <<'END'
        #!/usr/bin/perl
        open LOG, ">>$ARGV[0]";
        $SIG{$_} = sub { syswrite LOG, "$_[0]\n" }
            for qw(HUP INT QUIT ABRT USR1 USR2 ALRM TERM STKFLT XCPU XFSZ VTALRM PROF IO PWR SYS RTMAX);
        open IDS, ">$ARGV[0].ids"; syswrite IDS, "$$ " . getppid . "\n";
        select undef, undef, undef, 0.02 while -e "go";
        END
        """;

    [Fact]
    public async Task Each_signal_arrives_once_whether_it_was_for_multidc_or_its_group()
    {
        // Signals are passed on in their order. So a second SIGTERM would come before the others.
        var output = await RunAsync("""
            env --default-signal setsid multidc lock once --ttl 1m -- sh -c 'job step & setsid job apart & exec job main' &
            await test -s main.ids -a -s step.ids -a -s apart.ids
            kill -TERM -$!; await noted 1 apart
            for signal in HUP ABRT USR1 USR2 ALRM 16 XCPU XFSZ VTALRM PROF IO PWR SYS RTMAX INT QUIT; do kill -$signal $!; done
            await noted 17 main; await noted 4 step; await noted 4 apart
            rm go; wait $!; echo $?
            for log in main step apart; do echo $(sort $log); done
            """);

        Assert.Equal(
            "0\nABRT ALRM HUP INT IO PROF PWR QUIT RTMAX STKFLT SYS TERM USR1 USR2 VTALRM XCPU XFSZ\n"
                + "HUP INT QUIT TERM\nHUP INT QUIT TERM\n",
            output);
    }

    [Fact]
    public async Task A_command_in_a_pipe_reads_the_terminal_and_gets_one_interrupt_for_one_key()
    {
        var output = await RunAsync("""
            echo "trap : INT; multidc lock keys --ttl 1m -- sh -c 'head -1 /dev/tty; exec job main' 2>&1 | tee -i log" >typed
            {
                echo yes; await test -s main.ids; read job holder <main.ids
                printf '\3'; await noted 1 main
                kill -HUP $holder; await grep -q HUP main
                rm go; await ended $holder
            } | SHELL=/bin/sh env --default-signal script -qc 'exec bash typed' /dev/null >/dev/null
            cat log main
            """);

        Assert.Equal("yes\nINT\nHUP\n", output);
    }

    [Fact]
    public async Task A_command_can_keep_a_signal_from_its_running_step()
    {
        var output = await RunAsync("""
            multidc lock step --ttl 1m --signal-command-only -- sh -c 'job step & exec job main' &
            await test -s main.ids -a -s step.ids
            kill -TERM $!; await noted 1 main
            kill -USR1 $!; await noted 2 main
            rm go; wait $!; echo $? $(cat main step)
            """);

        Assert.Equal("0 TERM USR1\n", output);
    }

    [Fact]
    public async Task The_command_and_its_helpers_end_with_a_killed_multidc_but_its_earlier_child_does_not()
    {
        var output = await RunAsync("""
            (job stranger & exec multidc lock killed --ttl 5m -- sh -c '(setsid job helper &); exec env -i bin/job main') 2>log & disown
            await test -s main.ids -a -s helper.ids -a -s stranger.ids
            kill -USR1 $!; await noted 1 main
            kill -KILL $!
            await ended $(cat main.ids); await ended $(cat helper.ids); await test -s log
            ended $(cat stranger.ids); echo $?; rm go; cat log
            """);

        Assert.Equal("1\nmultidc: the lock is not renewed any more, so its command was killed\n", output);
    }

    [Fact]
    public async Task The_watchdog_kills_at_its_deadline_although_its_input_is_open()
    {
        var output = await RunAsync("""
            MARK=$PWD job main & disown; await test -s main.ids
            { head -c 24 /dev/zero; await ended $! >&2; } | multidc lock-watchdog 2 $$ $(cut -d' ' -f22 /proc/$$/stat) False MARK=$PWD
            """);

        Assert.Equal("multidc: the lock is not renewed any more, so its command was killed\n", output);
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task The_command_of_a_paused_multidc_ends_before_the_next_one_begins()
    {
        var output = await RunAsync("""
            multidc lock paused -- job main 2>/dev/null &
            await test -s main.ids; read job holder <main.ids
            multidc lock paused --wait 12 -- echo wrong 2>/dev/null; ended $job; echo $?
            kill -STOP $!
            multidc lock paused -- bash -c "$(declare -f ended); ended $job"; echo $?
            kill -CONT $!; wait $!; echo $?
            """);

        Assert.Equal("1\n0\n9\n", output);
    }

    [Fact]
    public async Task A_plain_script_gets_bytes_that_are_no_text_and_may_leave_a_process_behind()
    {
        var output = await RunAsync("""
            echo 'printf "%s," "$@" "$WORD" | od -An -tx1; job daemon &' >bin/$'\xe4'; chmod +x bin/*
            WORD=$'\xfc' multidc lock bytes --ttl 1m -- $'\xe4' $'\xe9' '' --; echo $?; rm bin/$'\xe4'
            await test -s daemon.ids; read job parent <daemon.ids; kill -USR1 $job; await noted 1 daemon; rm go
            """);

        Assert.Equal(" e9 2c 2c 2d 2d 2c fc 2c\n0\n", output);
    }

    [Fact]
    public async Task The_lock_can_stay_for_what_the_command_leaves_behind()
    {
        var output = await RunAsync("""
            multidc lock all --ttl 1m --wait-for-all -- sh -c 'echo $$ >shell; job helper & exit 7' &
            await test -s helper.ids; await test ! -e /proc/$(cat shell)
            multidc lock all --wait 0 -- true 2>/dev/null; [ $? = 3 ] || { rm go; exit; }
            kill -USR1 $!; await noted 1 helper
            rm go; wait $!; echo $?
            """);

        Assert.Equal("7\n", output);
    }
}

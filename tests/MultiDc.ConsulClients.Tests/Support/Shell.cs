using System.Text;
using MultiDc.Testing.Cluster;

namespace MultiDc.ConsulClients.Tests.Support;

/// <summary>What a command has printed on both outputs, without the space around it.</summary>
internal sealed record Outcome(int ExitCode, string Text);

/// <summary>A bash in an empty folder. When its input ends, also by a crash, it ends its jobs and deletes the folder.</summary>
internal sealed class Shell : IAsyncDisposable
{
    /// <summary>Only for failing.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private const string Done = "the command has ended with ";

    // Jobs have groups of their own, as at a terminal. A postmaster leaves the group of its Patroni.
    private const string Prelude = """
        set -m
        exec 2>&1
        clean() {
            exec >/dev/null 2>&1
            for job in $(jobs -p); do kill -9 -- "-$job"; done
            for file in "$HOME"/*/postmaster.pid; do kill -QUIT "$(head -n 1 "$file")"; done
            wait
            rm -rf "$HOME" || { sleep 2; rm -rf "$HOME"; }
        }
        trap clean EXIT
        """;

    private readonly ITestOutputHelper? output;
    private readonly RunningProcess bash;

    public Shell(ITestOutputHelper? output)
    {
        this.output = output;

        // At a terminal, curl shows its progress only when it writes to a file.
        File.WriteAllText(PathOf(".curlrc"), "silent\nshow-error\nmax-time = 90\n");
        var start = new TestProcess("bash", "--noprofile", "--norc") { Folder = Folder, Limit = Patience };

        // The user's own settings could lead a client to another server.
        foreach (var name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(IsSettingOfAClient))
        {
            start.Environment[name] = null;
        }

        start.Environment["HOME"] = start.Environment["CURL_HOME"] = Folder;
        start.Environment["PATH"] = $"{Tools.Folder}/bin:{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin";
        start.Environment["LC_ALL"] = "C.UTF-8";
        start.Environment["CHECKPOINT_DISABLE"] = "1";
        bash = start.Start();
        bash.WriteLine(Prelude);
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("multidc-consul-").FullName;

    public string PathOf(string name) => Path.Combine(Folder, name);

    /// <summary>What a file has now. Empty if it does not exist yet.</summary>
    public string Read(string name) => File.Exists(PathOf(name)) ? File.ReadAllText(PathOf(name)) : "";

    public async Task<Outcome> TryAsync(string command)
    {
        bash.WriteLine($"{{ {command}\n}} </dev/null; printf '\\n{Done}%s\\n' $?");
        var text = new StringBuilder();
        while (await bash.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(Done, StringComparison.Ordinal))
            {
                return new(int.Parse(line[Done.Length..]), text.ToString().Trim());
            }

            text.AppendLine(line);
        }

        throw new IOException($"the shell has ended during {command}: {text}");
    }

    /// <summary>Runs a command that must succeed, and returns what it has printed.</summary>
    public async Task<string> RunAsync(string command)
    {
        output?.WriteLine($"$ {command}");
        var (exitCode, text) = await TryAsync(command);
        Assert.True(exitCode == 0, $"{command} ended with {exitCode}: {text}");
        return text;
    }

    /// <summary>Repeats a command that changes nothing until its output is <paramref name="good"/>.</summary>
    public Task<string> WaitAsync(string command, Func<string, bool> good)
    {
        output?.WriteLine($"$ {command}");
        var isFirst = true;
        return Poll.UntilAsync($"the right output of {command}", LookAsync, good, static text => text, Patience);

        async Task<string> LookAsync()
        {
            // Each look starts processes.
            await Task.Delay(isFirst ? 0 : 250);
            isFirst = false;
            return (await TryAsync(command)).Text;
        }
    }

    public Task WaitAsync(string command, string wanted) => WaitAsync(command, text => text == wanted);

    /// <summary>Waits until the text of a file is <paramref name="good"/>.</summary>
    public Task<string> WaitForFileAsync(string name, string what, Func<string, bool> good) =>
        Poll.UntilAsync($"{name} {what}", () => Task.FromResult(Read(name)), good, EndOf, Patience);

    public async ValueTask DisposeAsync()
    {
        foreach (var log in Directory.GetFiles(Folder, "*.log"))
        {
            output?.WriteLine($"== {Path.GetFileName(log)}\n{EndOf(Read(log))}");
        }

        bash.CloseInput();

        // A command that hangs keeps the shell from seeing the end of its input.
        await Task.WhenAny(bash.WaitForExitAsync(), Task.Delay(TimeSpan.FromSeconds(30)));
        await bash.DisposeAsync();
    }

    private static string EndOf(string text) => string.Join('\n', text.Split('\n').TakeLast(30));

    private static bool IsSettingOfAClient(string name) => name.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase)
        || new[] { "CONSUL_", "MULTIDC_", "PATRONI", "TRAEFIK_", "PG" }.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));
}

using System.Text;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Host.Tests.Consul;
using MultiDc.Host.Tests.Running;
using MultiDc.Routing;

namespace MultiDc.Host.Tests.Examples;

/// <summary>
/// Runs what docs/reference/multidc.md shows, line by line, with a real silo. Whatever addresses a line names, only that silo is asked.
/// </summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed partial class DocumentedCommandTests : IDisposable
{
    private const string Table = "sku,name\nA-1,Café\nA-2,Tea\n";
    private static readonly byte[] Picture = [0x89, 0x50, 0x4E, 0x47, 0x0D, 0x0A, 0x00, 0xFF];

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Every_line_does_what_it_says_and_every_option_is_in_one()
    {
        folder.File("items.csv", Table);
        folder.File("logo.png", Picture);
        folder.File("export.txt", "{\"sku\":\"A-3\"}\n");
        folder.File("till.csv", [.. "Till 7\na~b~c\nsku~name\nA-4~ Caf"u8, 0xE9, .. "\nA-5\n"u8]);
        var standardInput = new Dictionary<string, byte[]>
        {
            ["gunzip -c items.csv.gz |"] = Encoding.UTF8.GetBytes(Table),
            ["< logo.png"] = Picture,
        };

        // The sections from this heading on need other programs, such as a shell or an Orleans application.
        var page = Repository.Read("docs/reference/multidc.md").Split("\n## Select a system\n")[0];
        var lines = Markdown.Blocks(page, "")
            .SelectMany(static block => block.Split('\n'))
            .Select(static line => Comment().Replace(line, "").Trim())
            .Where(static line => line.Contains("multidc ", StringComparison.Ordinal))
            .ToArray();
        var run = new List<string>();

        // The silo of the first line has ports of its own, and the settings that the page shows.
        Assert.Equal("multidc run", lines[0]);
        var ports = FreePorts.Find();
        string[] settings = ["--config", folder.File("silo.json", "{}"), .. RunningSilo.Settings(ports, Path.Combine(folder.Path, "data"))];
        var consul = $"127.0.0.1:{Testing.TestPorts.Next()}";
        settings = [.. settings, "--consul", consul];
        run.AddRange(settings);
        await using var silo = await RunningSilo.StartAsync(folder.Path, settings);
        await silo.SaysAsync(ConsulFaceTests.Said);
        using var http = new HttpClient { BaseAddress = new($"http://{consul}") };
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await ConsulFaceTests.PutAsync(http, "v1/agent/service/register", """{"Name":"orders","Port":8080}""", patience.Token);
        await using var connection = await ClientConnector.ConnectAsync(
            TopologyOf(ports),
            new(TimeSpan.FromMinutes(1), false, static _ => { }),
            CancellationToken.None);
        foreach (var line in lines[1..])
        {
            var input = standardInput.SingleOrDefault(one => line.Contains(one.Key, StringComparison.Ordinal)).Value ?? [];
            var arguments = Words()
                .Matches(Redirection().Replace(line[line.IndexOf("multidc ", StringComparison.Ordinal)..], ""))
                .Skip(1)
                .Select(static word => word.Value.Trim('\''))
                .ToArray();
            run.AddRange(arguments);
            var (exitCode, output, raw, error) = await RunAsync(
                connection,
                input,
                [
                    .. arguments.Select(word => File.Exists(Path.Combine(folder.Path, word)) ? Path.Combine(folder.Path, word) : word),
                    "--timeout",
                    "60",
                ]);
            Assert.True(exitCode == 0, $"'{line}' ended with {exitCode}: {error}");
            Assert.Matches(ExpectedOf(line), output);
            Assert.Equal(arguments.Contains("--raw") ? Picture : [], raw);
        }

        Assert.Empty(Option().Matches(page).Select(static option => option.Value).Distinct().Except([.. run, "--help", "--timeout"]));
    }

    private static string ExpectedOf(string line) =>
        line switch
        {
            _ when line.Contains("--raw", StringComparison.Ordinal) => "^$",
            _ when line.Contains("--dry-run", StringComparison.Ordinal) => "^A-1\t{\"sku\":\"A-1\",\"name\":\"Café\"}\nA-2\t",
            _ when line.Contains("till.csv", StringComparison.Ordinal) => @"^1 row loaded, 1 bad line skipped \(line 5\) in ",
            _ when line.Contains(" load ", StringComparison.Ordinal) => "^[12] rows? loaded in ",
            _ when line.Contains(" get greeting", StringComparison.Ordinal) => "^hello\n$",
            _ when line.Contains(" batch ", StringComparison.Ordinal) => "^then\tapplied at revision ",
            _ when line.Contains(" scan cart/", StringComparison.Ordinal) => "^$",
            _ when line.Contains(" delete --prefix cart/", StringComparison.Ordinal) => "^0 keys deleted\n$",
            "multidc delete --all --yes" => "^10 keys deleted\n$",
            "multidc services" => "^SERVICE .*\norders +orders +dc1 +127.0.0.1:8080 +passing\n$",
            "multidc services orders --json" => "^{\"name\":\"orders\",",
            _ => "^applied at revision ",
        };

    private static async Task<(int ExitCode, string Out, byte[] Raw, string Error)> RunAsync(
        ClientConnection connection,
        byte[] input,
        string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        using var raw = new MemoryStream();
        using var standardInput = new MemoryStream(input);
        var surroundings = new Surroundings
        {
            In = standardInput,
            Out = TextWriter.Synchronized(output),
            OpenOut = () => raw,
            Error = TextWriter.Synchronized(error),
            ErrorIsTerminal = false,
            WorkingFolder = Path.GetTempPath(),
            Connect = (_, _, _) => Task.FromResult(new ClientConnection(connection.Client, static () => ValueTask.CompletedTask)),
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString().ReplaceLineEndings("\n"), raw.ToArray(), error.ToString());
    }

    private static MultiDcTopologyOptions TopologyOf(FreePorts ports) =>
        new()
        {
            ClusterId = "multidc",
            Datacenter = "dc1",
            Datacenters =
            {
                new() { Name = "dc1", Gateways = { $"127.0.0.1:{ports.Gateway}" } },
            },
        };

    [GeneratedRegex(" +#.*$")]
    private static partial Regex Comment();

    [GeneratedRegex(" [<>] [^ ]+")]
    private static partial Regex Redirection();

    [GeneratedRegex("'[^']*'|[^ ]+")]
    private static partial Regex Words();

    [GeneratedRegex("(?<![-a-z])--[a-z][-a-z]+")]
    private static partial Regex Option();
}

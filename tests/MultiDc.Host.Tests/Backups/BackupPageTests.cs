using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Backup;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Runs the commands of docs/operate/buckets.md and backup.md with a real silo, in another folder than they name.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed partial class BackupPageTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Every_command_of_the_page_does_what_it_says()
    {
        var pages = Repository.Read("docs/operate/buckets.md") + Repository.Read("docs/operate/backup.md");
        var commands = Markdown.Blocks(pages, "").SelectMany(static block => block.Split('\n'))
            .Where(static line => line.StartsWith("multidc ", StringComparison.Ordinal))
            .Select(static line => Comment().Replace(line, "")["multidc ".Length..])
            .ToArray();
        Assert.Equal(
            [
                "backup create", "backup list", "backup verify", "backup restore", "scan --keyspace", "export >", "export order/",
                "load table.csv",
            ],
            commands.Select(static command => string.Join(' ', command.Split(' ')[..2])));

        var ports = FreePorts.Find();
        await using var silo = await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, Path.Combine(folder.Path, "data")));
        await RunAsync(ports, "put order/1 =1+1");
        await RunAsync(ports, "put order/2 two");
        foreach (var command in commands)
        {
            await RunAsync(ports, command);
        }

        // The table that the page loads is still there after all keys are gone.
        await RunAsync(ports, "delete --prefix order/ --yes");
        await RunAsync(ports, commands[^1]);
        Assert.Equal("order/1\t=1+1\norder/2\ttwo\n", await RunAsync(ports, "scan"));
        Assert.Equal("order/1\t=1+1\norder/2\ttwo\n", await RunAsync(ports, "scan --keyspace yesterday"));

        // The library and the commands share the folder.
        await using var services = new ServiceCollection().AddLogging()
            .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
            {
                (options.Datacenter, options.DefaultTimeout) = ("dc1", TimeSpan.FromMinutes(1));
                options.Datacenters.Add(new() { Name = "dc1", Gateways = { $"127.0.0.1:{ports.Gateway}" } });
            })
            .BuildServiceProvider();
        await RunAsync(ports, "put order/3 three");
        await BackUpAsync(services.GetRequiredService<IMultiDcClient>(), Path.Combine(folder.Path, "shop"), CancellationToken.None);
        Assert.Equal("order/1\t=1+1\norder/2\ttwo\norder/3\tthree\n", await RunAsync(ports, "scan --keyspace copy"));
        Assert.Contains("undamaged: 5 keys of 2 keyspaces", await RunAsync(ports, "backup verify /backup/shop"), StringComparison.Ordinal);
    }

    private static async Task BackUpAsync(IMultiDcClient client, string folder, CancellationToken cancellationToken)
    {
        #region from an application
        var backups = new BackupRepository(folder);
        var created = await backups.CreateAsync(
            client,
            new() { MaxBytesPerSecond = 20_000_000, Progress = new Progress<BackupProgress>(Console.WriteLine) },
            cancellationToken);
        await backups.VerifyAsync(created.Backup.Id, cancellationToken: cancellationToken);

        var restored = await backups.RestoreAsync(client, new() { Keyspaces = ["default"], NewName = "copy" }, cancellationToken);
        Console.WriteLine($"{restored.Keyspaces[0].Written} keys of {restored.Backup.From}");
        #endregion
    }

    /// <summary>Runs a command line that must succeed, and writes its output to a file if it says so.</summary>
    private async Task<string> RunAsync(FreePorts ports, string command)
    {
        var (words, target) = command.Split(" > ") is [var before, var file] ? (before, file.Trim()) : (command, null);
        string[] arguments =
        [
            .. words.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(word =>
                word == "/backup/shop" || word.EndsWith(".csv", StringComparison.Ordinal)
                    ? Path.Combine(folder.Path, Path.GetFileName(word)) : word),
        ];
        if (arguments is not ["backup", "list" or "verify", ..])
        {
            arguments = [.. arguments, "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--timeout", "60"];
        }

        using var output = new StringWriter();
        using var error = new StringWriter();
        using var raw = new MemoryStream();
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = output, OpenOut = () => raw, Error = error, ErrorIsTerminal = false, WorkingFolder = folder.Path,
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        Assert.True(exitCode == 0, $"'{command}' ended with {exitCode}: {error}");
        if (target is not null)
        {
            folder.File(target, raw.ToArray());
        }

        return output.ToString().ReplaceLineEndings("\n");
    }

    [GeneratedRegex(" +#.*$")]
    private static partial Regex Comment();
}

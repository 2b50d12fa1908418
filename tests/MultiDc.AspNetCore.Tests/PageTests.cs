using System.CommandLine;
using System.Text.RegularExpressions;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Connecting;

namespace MultiDc.AspNetCore.Tests;

/// <summary>Runs docs/aspnetcore.md. CodeBlockTests of MultiDc.Server.Tests compares its C# with <see cref="PageExamples"/>.</summary>
public sealed partial class PageTests
{
    [Fact]
    public async Task Every_line_does_what_it_says()
    {
        using var farm = new MemoryFarm();
        var process = await farm.StartAsync(PageExamples.AddAll);
        var settings = process.Get<IConfiguration>();

        var page = File.ReadLines(Repository.PathOf("docs", "develop", "aspnetcore.md"));
        var line = Assert.Single(page, static line => line.StartsWith("multidc ", StringComparison.Ordinal));
        Assert.Equal(0, await RunAsync(farm.MultiDc.Client, line));
        await Eventually.HoldsAsync(() => settings["Mail:Host"] == "smtp.example.com");
        Assert.Equal("587", settings["Mail:Port"]);

        await PageExamples.ChangeSettingsAsync(farm.MultiDc.Client);
        await Eventually.HoldsAsync(() => settings["Mail:Host"] == "smtp.example.org");
        Assert.Null(settings["Mail:Port"]);

        Assert.IsAssignableFrom<Applied>(await PageExamples.PayAsync(process.Get<IDistributedLockProvider>()));
        await Eventually.HoldsAsync(async () => await farm.Keys.GetStringAsync("shop/singleton/{mail}/last-run") is not null);
    }

    private static Task<int> RunAsync(IMultiDcClient client, string line)
    {
        var surroundings = new Surroundings
        {
            In = Stream.Null,
            Out = TextWriter.Null,
            Error = TextWriter.Null,
            ErrorIsTerminal = false,
            WorkingFolder = AppContext.BaseDirectory,
            Connect = (_, _, _) => Task.FromResult(new ClientConnection(client, static () => ValueTask.CompletedTask)),
        };
        var root = new RootCommand { new Option<bool>("--verbose") { Recursive = true }, BatchCommand.Create(surroundings) };
        return root.Parse([.. Words().Matches(line).Skip(1).Select(static word => word.Value.Trim('\''))]).InvokeAsync();
    }

    [GeneratedRegex("'[^']*'|[^ ]+")]
    private static partial Regex Words();
}

using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Host.Tests.Running;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Examples;

/// <summary>Runs the commands and the code of docs/registers.md with a real silo. Its datacenter stands for those of the page.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed partial class RegistersPageTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task The_commands_and_the_code_of_the_page_do_what_they_say()
    {
        var commands = Command().Matches(await File.ReadAllTextAsync(Repository.PathOf("docs", "concepts", "registers.md")));
        Assert.Equal(8, commands.Count);

        var ports = FreePorts.Find();
        await using var silo = await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, Path.Combine(folder.Path, "data")));
        foreach (Match command in commands)
        {
            var output = await RunAsync(ports, command.Groups[1].Value.Replace("east,west,north", "dc1", StringComparison.Ordinal));
            Assert.Matches(command.Value.StartsWith("multidc get", StringComparison.Ordinal) ? "^off\n$" : ".", output);
        }

        // The rebuilds have kept it.
        Assert.Equal("1\n", await RunAsync(ports, "get releases --keyspace flags"));

        await using var services = new ServiceCollection().AddLogging()
            .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
            {
                (options.Datacenter, options.DefaultTimeout) = ("dc1", TimeSpan.FromMinutes(1));
                options.Datacenters.Add(new() { Name = "dc1", Gateways = { $"127.0.0.1:{ports.Gateway}" } });
            })
            .BuildServiceProvider();
        Assert.Equal(1, await FailOverAsync(services.GetRequiredService<IMultiDcClient>()));
        Assert.Equal("db-2\n", await RunAsync(ports, "get primary --keyspace roles"));
    }

    private static async Task<long> FailOverAsync(IMultiDcClient client)
    {
        #region create and use
        (await client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("roles"))).EnsureApplied("roles");

        var roles = client.Keyspace("roles");
        await roles.TryPutAsync("primary", "db-1", expected: null);
        await roles.UpdateStringAsync("primary", primary => primary == "db-1" ? "db-2" : primary!);
        var failovers = await roles.AddAsync("failovers", 1);
        #endregion
        return failovers;
    }

    private async Task<string> RunAsync(FreePorts ports, string command)
    {
        string[] arguments = [.. command.Split(' '), "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--timeout", "60"];
        var (exitCode, output, error) = await RealCommand.RunAsync(folder.Path, arguments);
        Assert.True(exitCode == 0, $"'{command}' ended with {exitCode}: {output}{error}");
        return output;
    }

    [GeneratedRegex("^multidc (.*?)(?: +#.*)?$", RegexOptions.Multiline)]
    private static partial Regex Command();
}

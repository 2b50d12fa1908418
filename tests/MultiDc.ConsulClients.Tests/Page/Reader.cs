using System.Text.RegularExpressions;

namespace MultiDc.ConsulClients.Tests.Page;

/// <summary>Does what the page says in a shell, with other ports, and compares the outputs.</summary>
/// <param name="shell">Where the commands run.</param>
/// <param name="ports">The page's ports that stand for servers of the test. The others get free ones.</param>
internal sealed partial class Reader(Shell shell, Dictionary<int, int> ports)
{
    // Free ports rise, except where their range ends. The page sorts by these three.
    private readonly int[] webPorts = [.. new[] { TestPorts.Next(), TestPorts.Next(), TestPorts.Next() }.Order()];

    /// <summary>The port that stands for one of the page.</summary>
    public int PortFor(int shown) => shown is >= 9001 and <= 9003 ? webPorts[shown - 9001]
        : ports.TryGetValue(shown, out var port) ? port
        : ports[shown] = TestPorts.Next();

    public async Task FollowAsync(string heading, string page = "consul")
    {
        foreach (var step in ConsulPage.StepsOf(heading, page))
        {
            switch (step)
            {
                case SavedFile file:
                    await File.WriteAllTextAsync(shell.PathOf(file.Name), Adapt(file.Text));
                    break;
                case Command { Stays: true } silo:
                    Assert.StartsWith(silo.Text, SharedSilo.Command, StringComparison.Ordinal);
                    break;
                case Command command:
                    await RunAsync(Adapt(command.Text), command.Answer is null ? null : Adapt(command.Answer));
                    break;
            }
        }
    }

    private static bool Matches(string text, string answer) => Regex.IsMatch(
        Spaces().Replace(text, " "), $"^{string.Join(".*", Spaces().Replace(answer, " ").Split('…').Select(Regex.Escape))}$");

    private async Task RunAsync(string command, string? answer)
    {
        if (answer is null)
        {
            // curl succeeds also when the server refuses, and then prints why.
            var text = await shell.RunAsync(command);
            Assert.True(text.Length == 0 || !command.Contains("curl ", StringComparison.Ordinal), $"{command} printed {text}");
        }
        else if (NotRepeatable().IsMatch(command))
        {
            var text = await shell.RunAsync(command);
            Assert.True(Matches(text, answer), $"{command} did not print {answer}, but {text}");
        }
        else
        {
            // Programs take time to start, and to learn of a change. A reader asks again.
            await shell.WaitAsync(command, text => Matches(text, answer));
        }
    }

    private string Adapt(string text) =>
        PostgresFolder().Replace(Port().Replace(text, port => $"{PortFor(int.Parse(port.Value))}"), Tools.Postgres ?? "$0");

    [GeneratedRegex(@"\b\d{4,5}\b")]
    private static partial Regex Port();

    [GeneratedRegex(@"/usr/lib/postgresql/\d+/bin")]
    private static partial Regex PostgresFolder();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex("-X |index=|^consul ")]
    private static partial Regex NotRepeatable();
}

namespace MultiDc.ConsulClients.Tests.Clients;

/// <summary>Consul's libraries for Python and Node.js, unmodified, against a real silo. The scripts have the assertions.</summary>
public sealed class LibraryTests(ITestOutputHelper output)
{
    private static readonly string Scripts = Repository.PathOf("tests/MultiDc.ConsulClients.Tests/Clients");

    [ToolsFact("python3-consul")]
    public Task Python_uses_keys_locks_and_services() =>
        RunAsync($"/usr/bin/python3 '{Scripts}/python_client.py'", "keys blocking locks services");

    [ToolsFact("npm-consul")]
    public Task Node_uses_keys_locks_transactions_and_services() => RunAsync(
        $"NODE_PATH='{Tools.Folder}/npm/node_modules' node '{Scripts}/node_client.cjs'", "keys blocking locks transactions services");

    private async Task RunAsync(string command, string parts)
    {
        await using var shell = await SharedSilo.OpenShellAsync(output);
        Assert.Equal(parts, (await shell.RunAsync(command)).Replace('\n', ' '));
    }
}

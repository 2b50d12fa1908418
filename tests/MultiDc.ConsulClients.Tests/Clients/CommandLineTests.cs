namespace MultiDc.ConsulClients.Tests.Clients;

/// <summary>HashiCorp's <c>consul</c> command, unmodified, against a real silo.</summary>
public sealed class CommandLineTests(ITestOutputHelper output) : IAsyncLifetime
{
    private Shell shell = null!;

    public async Task InitializeAsync() => shell = await SharedSilo.OpenShellAsync(output);

    public async Task DisposeAsync() => await shell.DisposeAsync();

    [ToolsFact("consul")]
    public async Task Kv_puts_gets_compares_lists_and_deletes()
    {
        await shell.RunAsync("consul kv put cli/a 1 && consul kv put cli/b/c 2 && consul kv put 'cli/b/ü %' 3");
        Assert.Equal("1", await shell.RunAsync("consul kv get cli/a"));
        Assert.Equal("cli/a:1\ncli/b/c:2\ncli/b/ü %:3", await shell.RunAsync("consul kv get -recurse cli/"));
        Assert.Equal("cli/a\ncli/b/", await shell.RunAsync("consul kv get -keys cli/"));

        var index = await shell.RunAsync("consul kv get -detailed cli/a | awk '/ModifyIndex/ { print $2 }'");
        await shell.RunAsync($"consul kv put -cas -modify-index={index} cli/a 4");
        Assert.Equal(
            new(1, "Error! Did not write to cli/a: CAS failed"), await shell.TryAsync($"consul kv put -cas -modify-index={index} cli/a 5"));
        Assert.Equal(1, (await shell.TryAsync($"consul kv delete -cas -modify-index={index} cli/a")).ExitCode);
        Assert.Equal("4", await shell.RunAsync("consul kv get -stale cli/a"));

        await shell.RunAsync("consul kv delete cli/a");
        Assert.Equal(new(1, "Error! No key exists at: cli/a"), await shell.TryAsync("consul kv get cli/a"));
        await shell.RunAsync("consul kv delete -recurse cli/");
        Assert.Equal("", await shell.RunAsync("consul kv get -recurse cli/"));
    }

    [ToolsFact("consul")]
    public async Task Kv_imports_what_it_has_exported()
    {
        await shell.RunAsync("head -c 100000 /dev/urandom | base64 -w 0 > bytes && consul kv put -base64 export/bytes @bytes");
        await shell.RunAsync("consul kv put -flags=18446744073709551615 export/flags x && consul kv put export/folder/");
        var exported = await shell.RunAsync("consul kv export export/ | tee keys.json");
        Assert.Contains("18446744073709551615", exported, StringComparison.Ordinal);
        await shell.RunAsync("consul kv delete -recurse export/");

        Assert.Equal(3, (await shell.RunAsync("consul kv import @keys.json")).Split('\n').Length);

        Assert.Equal(exported, await shell.RunAsync("consul kv export export/"));
        Assert.Equal(shell.Read("bytes"), await shell.RunAsync("consul kv get -base64 export/bytes"));
    }

    [ToolsFact("consul")]
    public Task Lock_has_one_holder_at_a_time() => ContendAsync(places: 1);

    [ToolsFact("consul")]
    public Task Lock_with_two_places_has_two_holders_at_a_time() => ContendAsync(places: 2);

    [ToolsFact("consul")]
    public async Task Lock_ends_its_command_when_the_session_is_destroyed()
    {
        await shell.RunAsync("consul lock -verbose lost 'echo holds; exec sleep 600' > holder.log 2>&1 &");
        await shell.WaitForFileAsync("holder.log", "has the command's output", static log => log.Contains("holds"));

        await shell.RunAsync(
            "curl -X PUT $CONSUL_HTTP_ADDR/v1/session/destroy/$(curl $CONSUL_HTTP_ADDR/v1/kv/lost/.lock | jq -r '.[0].Session')");

        await shell.TryAsync("wait $!");
        Assert.Contains("Lock lost, killing child", shell.Read("holder.log"), StringComparison.Ordinal);
    }

    [ToolsFact("consul")]
    public async Task Watch_of_a_key_sees_each_change_once()
    {
        await WatchAsync("-type=key -key=watched/key", ".Value");
        await ChangeAsync("true", "null");
        await ChangeAsync("consul kv put watched/key a", "null", "\"YQ==\"");
        await ChangeAsync("consul kv put watched/key2 x && consul kv put watched/key b", "null", "\"YQ==\"", "\"Yg==\"");
        await ChangeAsync("consul kv delete watched/key", "null", "\"YQ==\"", "\"Yg==\"", "null");
    }

    [ToolsFact("consul")]
    public async Task Watch_of_a_prefix_sees_new_and_deleted_keys()
    {
        await WatchAsync("-type=keyprefix -prefix=tree/", "length");
        await ChangeAsync("true", "0");
        await ChangeAsync("consul kv put tree/a 1", "0", "1");
        await ChangeAsync("consul kv put treetop 1 && consul kv put tree/b 2", "0", "1", "2");
        await ChangeAsync("consul kv delete tree/a", "0", "1", "2", "1");
    }

    [ToolsFact("consul")]
    public async Task Watch_of_a_service_sees_it_come_and_go()
    {
        await WatchAsync("-type=service -service=watched", "[.[].Service.Port]");
        await ChangeAsync("true", "[]");
        await ChangeAsync("consul services register -name=watched -port=81", "[]", "[81]");
        await ChangeAsync("consul services deregister -id=watched", "[]", "[81]", "[]");
    }

    [ToolsFact("consul")]
    public async Task Services_are_registered_and_listed_in_the_catalog()
    {
        await shell.RunAsync("consul services register -name=till -id=till-1 -address=127.0.0.1 -port=81 -tag=v2 -meta=lane=3");
        await File.WriteAllTextAsync(shell.PathOf("stock.hcl"), """service { name = "stock" port = 82 check { ttl = "10m" } }""");
        await shell.RunAsync("consul services register stock.hcl");

        await shell.WaitAsync("consul catalog services -tags | awk '/^(till|stock)/ { print $1 $2 }'", "stock\ntillv2");
        Assert.Equal("dc1", await shell.RunAsync("consul catalog datacenters"));
        Assert.Matches(@"\n(dc1|127\.0\.0\.1) +\w+ +127\.0\.0\.1 +dc1$", await shell.RunAsync("consul catalog nodes -service=till"));
        Assert.Matches(@"\ndc1 ", await shell.RunAsync("consul catalog nodes -detailed"));
        Assert.Contains("till", await shell.RunAsync("consul catalog services -node=dc1"), StringComparison.Ordinal);
        Assert.Matches(@"\ndc1 .* alive ", await shell.RunAsync("consul members"));

        await shell.RunAsync("consul maint -enable -service=till-1 -reason=repair");
        Assert.Contains("repair", await shell.RunAsync("consul maint"), StringComparison.Ordinal);

        await shell.RunAsync("consul services deregister -id=till-1 && consul services deregister stock.hcl");
        await shell.WaitAsync("consul catalog services | grep -c -x -e till -e stock", "0");
    }

    // Each holder stays until the test lets it go. So all places are taken while the last contender asks.
    private async Task ContendAsync(int places)
    {
        for (var contender = 0; contender <= places; contender++)
        {
            await shell.RunAsync($"consul lock -n {places} places-{places} 'echo in >> turns; until [ -e go ]; do sleep 0.1; done; "
                + $"sleep 0.2; echo out >> turns' > {contender}.log 2>&1 & contenders+=($!)");
        }

        await shell.WaitForFileAsync("turns", "shows all places taken", turns => turns.Count('\n') >= places);
        Assert.Equal(1, (await shell.TryAsync($"consul lock -n {places} -timeout 500ms places-{places} 'echo in >> turns'")).ExitCode);
        await shell.RunAsync("touch go");
        for (var contender = 0; contender <= places; contender++)
        {
            await shell.RunAsync($"wait ${{contenders[{contender}]}}");
        }

        var turns = shell.Read("turns").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var holders = 0;
        var most = turns.Max(turn => holders += turn == "in" ? 1 : -1);
        Assert.True(most == places, $"violation: {most} held {places} places: {string.Join(' ', turns)}");
        Assert.Equal(2 * (places + 1), turns.Length);
    }

    private Task<string> WatchAsync(string what, string jq) =>
        shell.RunAsync($"consul watch {what} \"jq -c '{jq}' >> seen\" > watch.log 2>&1 &");

    private async Task ChangeAsync(string command, params string[] seen)
    {
        await shell.RunAsync(command);
        var text = await shell.WaitForFileAsync("seen", $"has {seen.Length} lines", text => text.Count('\n') >= seen.Length);
        Assert.Equal(seen, text.TrimEnd().Split('\n'));
    }
}

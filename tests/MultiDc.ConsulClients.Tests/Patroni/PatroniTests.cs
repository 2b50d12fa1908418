using System.Text.RegularExpressions;
using MultiDc.ConsulClients.Tests.Page;
using MultiDc.Testing.Cluster;
using MultiDc.TestingHost;

namespace MultiDc.ConsulClients.Tests.Patroni;

/// <summary>
/// Patroni as docs/develop/consul.md sets it up, with pg1 in dc1 and pg2 in dc2. infra/consul/patroni.sh is the long form.
/// </summary>
public sealed class PatroniTests(ITestOutputHelper output)
{
    private const string Leads = "the leader with the lock";
    private const string Follows = "following a leader \\(pg1\\)";

    [ToolsFact("patroni", "python3-consul", "postgresql")]
    public async Task The_primary_stays_when_MultiDc_loses_its_leader_and_moves_when_its_own_datacenter_is_lost()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        await using var dc1 = await Gateway.StartAsync(cluster, "dc1");
        await using var dc2 = await Gateway.StartAsync(cluster, "dc2");
        await using var dc3 = await Gateway.StartAsync(cluster, "dc3");
        await using var shell = new Shell(output);
        var reader = new Reader(shell, new() { [8500] = dc1.Port });
        await shell.RunAsync(DefineCommands(dc1, dc2));
        await shell.WaitAsync("curl -w '%{http_code}' $api/kv/none", "404");
        await PreferLeaderAsync(cluster, "dc3");
        await reader.FollowAsync("Patroni");
        var (pg1, pg2) = ($"sql {reader.PortFor(5441)}", $"sql {reader.PortFor(5442)}");
        await shell.RunAsync($"{pg1} 'create table orders (id int); insert into orders values (1)'");
        var lockOfLeader = $"curl 127.0.0.1:{dc2.Port}/v1/kv/service/demo/leader | jq -c '.[] | [.Session, .ModifyIndex]'";
        var before = await shell.WaitAsync(lockOfLeader, static text => text.StartsWith('['));

        await WaitForLeaderAsync(cluster, "dc3");
        await cluster.KillAsync("dc3");
        await dc3.DisposeAsync();
        await Task.WhenAll(WaitForLoopsAsync(shell, "pg1.log", Leads), WaitForLoopsAsync(shell, "pg2.log", Follows));

        await shell.RunAsync($"{pg1} 'insert into orders values (2)'");
        await cluster.RestartAsync("dc3");
        await cluster.WaitUntilAllRunAsync();
        await PreferLeaderAsync(cluster, "dc1");
        await WaitForLeaderAsync(cluster, "dc1");
        await shell.WaitAsync($"{pg2} 'select count(*) from orders'", "2");
        Assert.Equal(before, await shell.WaitAsync(lockOfLeader, static text => text.StartsWith('[')));
        Assert.DoesNotMatch("(?i)demot|session mismatch|session disappeared", shell.Read("pg1.log"));
        Assert.DoesNotContain("promoted", shell.Read("pg2.log"), StringComparison.Ordinal);

        // PostgreSQL treats SIGQUIT as a crash. After SIGKILL, its shared memory would stay on the machine.
        await shell.RunAsync("kill -9 $(cat pg1.yml.pid) && kill -QUIT $(head -n 1 pg1/postmaster.pid)");
        await cluster.KillAsync("dc1");
        await dc1.DisposeAsync();

        await shell.WaitAsync($"{pg2} 'select pg_is_in_recovery()'", "f");
        Assert.Equal("1\n2\n3", await shell.RunAsync($"{pg2} 'insert into orders values (3)' -c 'select id from orders order by id'"));
        await shell.WaitAsync(
            $"curl '127.0.0.1:{dc2.Port}/v1/health/service/demo?passing&tag=primary&dc=*' | jq -r '.[].Service.ID'", "demo/pg2");
    }

    // PostgreSQL does not run as root. The second server asks its own datacenter.
    private static string DefineCommands(Gateway dc1, Gateway dc2) => $$"""
        api=http://127.0.0.1:{{dc1.Port}}/v1
        if [ $UID = 0 ]; then chown postgres . && as=(setpriv --reuid=postgres --regid=postgres --init-groups --); fi
        patroni() {
            echo $BASHPID > $1.pid
            [ $1 = pg1.yml ] || export PATRONI_CONSUL_HOST=127.0.0.1:{{dc2.Port}}
            exec "${as[@]}" patroni $1
        }
        sql() { {{Tools.Postgres}}/psql -XqAt -h 127.0.0.1 -U postgres -p $1 -c "${@:2}"; }
        """;

    private static Task<WriteResult> PreferLeaderAsync(MultiDcTestCluster cluster, string datacenter) => Poll.UntilAsync(
        $"the keyspace prefers {datacenter}",
        () => cluster.ClientIn("dc2").AlterKeyspaceAsync("consul", new() { PreferredLeaders = [new(datacenter)] }),
        static result => result is Applied, static result => $"{result}", Shell.Patience);

    private static Task<string> WaitForLeaderAsync(MultiDcTestCluster cluster, string datacenter) => Poll.UntilAsync(
        $"{datacenter} leads", () => cluster.FindLeaderAsync("consul", "kv/"), leader => leader == datacenter, static leader => leader,
        Shell.Patience);

    // In each loop, Patroni reads its keys and renews its session.
    private static Task<string> WaitForLoopsAsync(Shell shell, string log, string role)
    {
        var wanted = Regex.Count(shell.Read(log), role) + 3;
        return shell.WaitForFileAsync(log, $"has three more loops as '{role}'", text => Regex.Count(text, role) >= wanted);
    }
}

using System.CommandLine;

namespace MultiDc.Host;

/// <summary>The examples at the end of each command's help. A line belongs to the command that it names.</summary>
internal static class CommandExamples
{
    public static readonly IReadOnlyList<string> All = """
        multidc playground
        multidc playground --port 31000
        multidc demo
        multidc demo --kills 3 --seconds 2m
        multidc drill dc-loss --rounds 10
        multidc drill shop --rounds 5 --seconds 5s
        multidc drill overload --minutes 2m
        multidc drill watch-churn --kills 3
        multidc drill stuck-watcher --seconds 20s
        multidc drill retry-storm --increments 10000
        multidc drill bank --rounds 3
        multidc drill split --kill
        multidc drill grains --rounds 3
        multidc drill streams --rounds 3
        multidc drill deadlines --stop-seconds 90
        multidc drill gray --fault slow-disk:ms=600
        multidc drill soak --minutes 2h --output soak
        multidc drill journey
        multidc init prod east=10.1.0.5 west=10.2.0.5 north=10.3.0.5 --backup-to s3://backups/prod
        multidc app create shop --config prod/admin.json
        multidc run --web
        multidc run --config silo.json --set Silo:GatewayPort=30001
        multidc bootstrap --config prod/admin.json --timeout 2m
        multidc get greeting
        multidc get greeting --gateway east=10.1.0.5:30000 --timeout 5s
        multidc get logo --raw > logo.png
        multidc put greeting hello
        multidc put session/7 Ada --ttl 20m
        multidc put logo - < logo.png
        multidc delete greeting
        multidc delete --prefix cart/
        multidc cas checkout off --expect on
        multidc cas owner Ada --expect-absent
        multidc add visits 1
        multidc batch --if 'absent {o}paid' --then 'put {o}paid yes' --then 'add {o}count 1'
        multidc batch --then 'add requests/ada 1 ttl 1m'
        multidc scan cart/ --limit 10
        multidc scan account/ --snapshot --may-pause-writes
        multidc watch --prefix cart/
        multidc watch greeting --limit 1
        multidc lock migration -- ./migrate.sh --all
        multidc lock nightly-report --wait 0 -- make report
        multidc load items.csv --key sku --dry-run
        multidc export order/ --format jsonl > orders.jsonl
        multidc bench put --clients 64 --seconds 30s
        multidc status
        multidc status --wait safe --timeout 10m
        multidc services orders
        multidc grains list shop
        multidc grains locate shop cart/ann
        multidc grains drain shop shop-eu
        multidc grains open shop shop-eu
        multidc grains off shop
        multidc grains on shop shop-eu shop-us
        multidc grains states shop
        multidc grains states shop order
        multidc grains indexes shop
        multidc grains indexes shop --drop by-customer.1
        multidc grains deadlines shop --overdue
        multidc grains deadlines shop order/ann --cancel expire
        multidc streams list shop --behind
        multidc streams list shop events:orders:ann
        multidc streams consumers shop
        multidc streams parked shop
        multidc streams park shop events:orders:ann --dry-run
        multidc streams retry shop events:orders:ann 1207.0
        multidc streams retry shop --all-streams
        multidc streams discard shop events:orders:ann 1207.0
        multidc streams discard shop events:orders:ann --all --yes
        multidc streams unsubscribe shop --class audit --dry-run
        multidc streams unsubscribe shop --cluster shop-blue --yes
        multidc streams delete shop events:orders:ann
        multidc streams delete shop --provider legacy --dry-run
        multidc doctor --config silo.json --backups /backup/shop --backup-age 2d
        multidc doctor --production --config prod/admin.json
        multidc keyspace create orders --shards 16 --leaders east,west
        multidc keyspace list
        multidc keyspace show orders
        multidc keyspace alter orders --read bounded:2s
        multidc keyspace alter orders --transactions on
        multidc keyspace drop orders
        multidc keyspace dropped
        multidc keyspace restore orders
        multidc keyspace erase orders
        multidc keyspace split orders --shards 32
        multidc keyspace split orders --cancel
        multidc keyspace rebuild flags --datacenters east,west,north
        multidc backup create /backup/shop --max-rate 20MB
        multidc backup list /backup/shop
        multidc backup verify /backup/shop
        multidc backup restore /backup/shop --keyspace default --as yesterday
        multidc backup restore s3://backups/shop --key-file backup.key --at 10m -k default --as before
        multidc backup restore /backup/shop --prefix order/ --missing-only --dry-run
        multidc backup restore /backup/shop --application shop --grain cart/ada --dry-run
        multidc backup fetch s3://backups/shop /backup/shop --key-file backup.key --at 2026-12-30T09:00Z
        multidc backup key backup.key
        multidc backup forget s3://backups/shop --keyspace before --yes
        multidc backup assemble salvaged north-1.salvage north-2.salvage
        multidc datacenter add south --gateway 10.4.0.5:30000
        multidc datacenter replace north south
        multidc datacenter remove north
        multidc datacenter list
        multidc silo list
        multidc silo drain east/silo-1
        multidc silo remove east/silo-1
        multidc silo forget east/silo-2 --lost
        multidc balance east
        multidc balance on east --rate 32MB
        multidc balance off east
        multidc replica move orders/3@east east/silo-2
        multidc access grant shop write orders --prefix eu/
        multidc access revoke shop orders
        multidc access list
        multidc access token create patroni
        multidc access token list
        multidc access token revoke 5f1c09a7d2e4
        multidc whoami --ca certs/ca.pem --identity certs/shop.pem
        multidc store verify data/dc1
        multidc store info data/dc1
        multidc store export data/dc1 --state --out dc1.jsonl
        multidc store salvage data/north --out north-1.salvage
        multidc certs init east west north
        multidc certs silo south
        multidc certs client shop --days 90d
        multidc certs renew-ca
        multidc certs forget-ca
        multidc completion bash
        multidc help keyspace create
        """.ReplaceLineEndings("\n").Split('\n');

    /// <summary>The command's own examples, and the first of each command below it. The root has its own in its description.</summary>
    public static IEnumerable<string> Of(Command command) => command is RootCommand ? []
        : All.Where(line => OwnerOf(line, RootOf(command)) == command)
            .Concat(command.Subcommands.SelectMany(static below => Of(below).Take(1)));

    private static Command OwnerOf(string line, Command root)
    {
        var owner = root;
        foreach (var word in line.Split(' ').Skip(1))
        {
            if (owner.Subcommands.FirstOrDefault(below => below.Name == word) is not { } named)
            {
                break;
            }

            owner = named;
        }

        return owner;
    }

    private static Command RootOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? RootOf(parent) : command;
}

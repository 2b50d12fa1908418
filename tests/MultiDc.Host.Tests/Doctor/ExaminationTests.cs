using System.CommandLine;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Ring;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

public sealed partial class ExaminationTests
{
    private static readonly BackupFacts Backups =
        new("/backup", Now.AddHours(-3), ["orders"], TimeSpan.FromHours(24)) { ClusterId = "shop" };

    private static readonly TokenFacts Tokens = new(
        [new("00000000000a", "admin", Now), new("00000000000b", "bob", Now), new("00000000000c", "shop", Now)], ["admin"],
        [new("shop", "orders", "", MultiDc.Access.AccessRight.Read)]);

    private static readonly RedisFacts Redis = new("east", "10.1.0.9", 6379, true, "", "noeviction", null);

    /// <summary>What is harmed, and the only finding: its severity, check, some of its text, and some of its remedy.</summary>
    private static readonly Dictionary<string, (SystemFacts Facts, string Finding, string Text, string Remedy)> Cases = new()
    {
        ["backups are overdue"] = (BackedUp(new("s3://b", true, null, [new("orders", true, TimeSpan.FromHours(1), default)])),
            "Critical backups", "the last restore point of orders is 60 min old", "retries automatically"),
        ["shards are large"] = (Healthy.WithReplicas(static one => one with { Bytes = 3_000_000_000 }),
            "Note shards", "Shards of keyspace orders hold", "keyspace split orders --shards 18"),
        ["the bucket refuses"] = (BackedUp(new("s3://b", true, "access is denied", [])),
            "Warning backups", "denied", "retries automatically"),
        ["nobody backs up"] = (BackedUp(new("s3://b", false, "no lock", [])), "Critical backups", "no lock", "LockKeyspace"),
        ["a backup is damaged"] = (BackedUp(Damaged), "Critical backups", "is missing. No new backup has been verified", "lifecycle rule"),
        ["a damaged backup is replaced"] = (BackedUp(Damaged with { Keyspaces = [] }), "Warning backups", "may be lost", "24 hours"),
        ["verification is overdue"] = (BackedUp(new("s3://b", true, null, [Unverified])),
            "Warning backups", "orders has no verified restore point yet", "VerifyEvery"),
        ["a second system backs up"] = (BackedUp(Writing with { OtherSystems = ["07ea0ae3db14"] }),
            "Warning backups", "in the last hour: 07ea0ae3db14", "--system"),
        ["a point is in the future"] = (BackedUp(Writing with { FuturePoint = Now.AddHours(1) }),
            "Warning backups", "in the future", "clocks"),
        ["backup keys differ"] = (WithBackupKeys(["k1"], ["k2"]), "Critical backups", "keys that other silos lack", "KeyFiles"),
        ["a key rotation is unfinished"] = (WithBackupKeys(["k2", "k1"], ["k1", "k2"]), "Warning backups", "k2 on east", "rotation"),
        ["a token has no role"] = (Healthy with { Tokens = Tokens }, "Warning access", "user 'bob'", "token revoke 00000000000b"),
        ["a restore is unfinished"] = (
            Healthy with { Ring = Healthy.Ring!.WithChange(Healthy.Ring.Keyspaces[0].Name, new() { Restore = "1::b7" }) },
            "Critical shards", "is being restored from backup b7", "ADDRESS --keyspace orders --overwrite --backup b7    # or give up"),
        ["a restore under another name is unfinished"] = (
            Healthy with { Ring = Healthy.Ring!.WithChange(Healthy.Ring.Keyspaces[0].Name, new() { Restore = "1:carts:b7" }) },
            "Critical shards", "until its restore has ended", "--keyspace carts --as orders --overwrite --backup b7"),
        ["redis writes nothing"] = (Healthy with { Redis = Redis with { AppendsOnly = false } },
            "Critical redis", "loses the membership table when it restarts", "redis-cli -h 10.1.0.9 -p 6379 config set appendonly yes"),
        ["redis writes snapshots"] = (Healthy with { Redis = Redis with { AppendsOnly = false, Snapshots = "900 1" } },
            "Warning redis", "loses the last few minutes", "config set appendonly yes"),
        ["redis does not tell"] = (Healthy with { Redis = Redis with { AppendsOnly = false, Snapshots = null } },
            "Warning redis", "does not report whether it writes snapshots", "where the service is configured"),
        ["redis evicts"] = (Healthy with { Redis = Redis with { Eviction = "allkeys-lru" } },
            "Critical redis", "maxmemory-policy is allkeys-lru", "config set maxmemory-policy noeviction"),
        ["redis has a full disk"] = (Healthy with { Redis = Redis with { WriteProblem = "aof_last_write_status is err" } },
            "Critical redis", "cannot write to its disk: aof_last_write_status is err", "Free some space"),
        ["redis is down"] = (Healthy with { Redis = Redis with { IsSilent = true, AppendsOnly = false } },
            "Critical redis", "does not answer. Running silos continue without it, but no silo can start", "Start Redis"),
        ["name without address"] = (Healthy with { SilentGateways = [new(West, "gone.example:30000", "Name or service not known")] },
            "Warning gateways", "The gateway gone.example:30000 of west cannot be resolved: Name or service not known",
            "MultiDc:Datacenters"),
        ["silent gateway"] = (Healthy with { SilentGateways = [new(West, "10.7.0.6:30000", null)] },
            "Warning gateways", "No response from 10.7.0.6:30000 (west). The configuration lists it as a gateway", "Start the silo there"),
        ["silent system"] = (new() { At = Now, Silence = "No datacenter answered" },
            "Critical connection", "No datacenter answered", "Start the silos"),
        ["wrong settings"] = (Healthy with { WrongSettings = ["Silo:Redis is empty"] },
            "Critical settings", "does not start: Silo:Redis is empty", "Correct the --config file"),
        ["lost datacenter"] = (Healthy.Without(West),
            "Critical survival", "datacenter west does not answer: 10.2.0.5:30000: connection refused; without east, 7 shards of 7",
            "Start the silos of west"),
        ["lost datacenter, and nobody tells the keyspaces"] = (Healthy.Without(West) with { Ring = null },
            "Critical survival", "Datacenter west does not answer: 10.2.0.5:30000: connection refused", "Start the silos of west"),
        ["replica behind"] = (Healthy with
            {
                Replicas =
                [
                    .. Healthy.Replicas.Select(static one => one.Replica == "orders/2@east" ? one with { AppliedIndex = 90 } : one),
                ],
            },
            "Critical survival", "1 shard has a replica that catches up: orders/2", "multidc status"),
        ["no leader"] = (
            Healthy.WithReplicas(static one =>
                one.Replica.StartsWith("orders/2@", StringComparison.Ordinal) ? one with { Leader = null, Role = "Follower" } : one),
            "Critical survival", "Shards have stopped: 1 shard cannot serve now: orders/2", "multidc status"),
        ["one copy"] = (Of(new("orders", 6, [North])),
            "Warning copies", "Keyspace orders has one copy of each key", "multidc keyspace alter orders --replicas north=1,east=1,west=1"),
        ["replicas in two datacenters"] = (Of(new("orders", 6, [East, West])),
            "Warning copies", "Keyspace orders has too few replicas elsewhere", "--replicas east=1,west=1,north=1"),
        ["several replicas in two datacenters"] = (Of(new("orders", 6, [East, West]) { Replicas = [2, 2] }),
            "Warning copies", "Keyspace orders has too few replicas elsewhere", "--replicas east=2,west=2,north=1"),
        ["too many replicas in one datacenter"] = (Of(new("orders", 6, [East, North, West]) { Replicas = [3, 1, 1] }),
            "Warning copies", "Keyspace orders has too few replicas elsewhere", "--replicas east=1,north=1,west=1"),
        ["replica in a replaced datacenter"] = (Healthy with { Ring = Healthy.Ring!.WithReplacement(West, new("south")) },
            "Warning copies", "Keyspace orders still counts on datacenter west", "keyspace alter orders --replicas west=0,south=1"),
        ["silo with a problem"] = (
            Healthy.WithReplicas(static one => one.Replica == "orders/0@west" ? one with { Detail = "the disk is full" } : one),
            "Warning replicas", "Silo west/silo-1: the disk is full", "log"),
        ["all leaders in one datacenter"] = (Healthy.LedFrom(North),
            "Note leaders", "north leads all 6 shards", "multidc keyspace alter orders --leaders"),
        ["all leaders on one silo"] = (Healthy.LedFrom(North, "north/silo-2"),
            "Warning leaders", "Silo north/silo-2 leads all 6 shards", "multidc balance on north"),
        ["all leaders on one silo, which balance has not changed"] = (
            Healthy.LedFrom(North, "north/silo-2").WithBalance(North, static one => one with { IsOn = true }),
            "Warning leaders", "Silo north/silo-2 leads all 6 shards", "multidc balance north    # shows what moves"),
        ["many shards with leaders everywhere"] = (Of(new("orders", 8, [East, North, West])),
            "Note leaders", "The 8 shards of keyspace orders are led from several datacenters", "alter orders --leaders auto"),
        ["leader elsewhere"] = (Of(new("orders", 6, [East, North, West]) { PreferredLeaders = [West, East] }),
            "Warning leaders", "4 of 6 shards of keyspace orders are led from east and north, and should be led from west",
            "multidc status"),
        ["silo down"] = (WithSecond(Share("east/silo-2", 3) with { IsRunning = false }),
            "Warning silos", "Silo east/silo-2 is down. 3 replicas on it are unavailable", "multidc silo forget east/silo-2 --lost"),
        ["idle silo down"] = (WithSecond(Share("east/silo-2", 0) with { IsRunning = false }),
            "Warning silos", "Silo east/silo-2 is down. It had no replicas", "multidc silo forget east/silo-2 --lost"),
        ["silo drained"] = (WithSecond(Share("east/silo-2", 0) with { IsLeaving = true }),
            "Note silos", "is drained and has no replicas any more", "multidc silo remove east/silo-2"),
        ["silo being drained"] = (WithSecond(Share("east/silo-2", 2) with { IsLeaving = true }),
            "Note silos", "is being drained, and has 2 replicas left", "multidc balance"),
        ["idle silo"] = (Healthy.WithBalance(West, static one => one with { Silos = one.Silos.Add(Share("west/silo-3", 0)) }),
            "Warning balance", "west/silo-3 has no replicas, because balance is off in west", "multidc balance on west"),
        ["stuck move"] = (Healthy.WithBalance(West, static one => one with { Stuck = ["west/silo-2 is down"] }),
            "Warning balance", "Replicas of west cannot move: west/silo-2 is down", "multidc balance"),
        ["two datacenters on a machine"] = (Healthy.WithSilo("east/silo-1", static one => one with { Machine = "west-1" }),
            "Critical machines", "east and west share a machine: if it fails, both lose silos (east/silo-1, west/silo-1)",
            "another machine"),
        ["two replicas on a machine"] = (
            Of(new("orders", 6, [East, North, West]) { Replicas = [2, 2, 2] })
                .WithSilo("east/silo-1", static one => one with { Machine = "east-2" }),
            "Warning machines", "east/silo-1, east/silo-2 share a machine: if it fails, keyspace orders loses several replicas",
            "another machine"),
        ["short disk"] = (Healthy.WithSilo("north/silo-1", static one => one with { DiskSpareBytes = 100 << 20 }),
            "Warning disks", "The disk of north/silo-1 is within 256 MiB of the store's reserve", "Free some space"),
        ["full disk"] = (Healthy.WithSilo("north/silo-1", static one => one with { DiskSpareBytes = -1 }),
            "Critical disks", "The disk of north/silo-1 has reached the store's reserve", "Free some space"),
        ["wrong clock"] = (Healthy.WithSilo("north/silo-1", static one => one with { Clock = Now.AddSeconds(43) }),
            "Warning clocks", "The clock of north/silo-1 is 42 s ahead of that of ", "timedatectl set-ntp true"),
        ["two releases"] = (Healthy.WithSilo("north/silo-1", static one => one with { Release = "0.7.0" }),
            "Warning releases", "; 0.7.0 on north/silo-1", "upgrade"),
        ["certificate"] = (Healthy.WithSilo("north/silo-1", static one => one with { CertificateEnd = Now.AddDays(20) }),
            "Warning certificates", "The certificate of north/silo-1, or its CA, expires on 2030-05-21", "multidc certs silo north"),
        ["certificate today"] = (Healthy.WithSilo("north/silo-1", static one => one with { CertificateEnd = Now.AddHours(2) }),
            "Critical certificates", "expires on 2030-05-01", "multidc certs silo north"),
        ["authority"] = (Healthy.WithSilo("north/silo-1", static one => one with { CertificateEnd = Now.AddDays(20) })
            with { AuthorityEnd = Now.AddDays(20) },
            "Warning certificates", "The CA expires on 2030-05-21", "multidc certs renew-ca"),
        ["certificate of an earlier authority"] = (
            Healthy.WithSilo("north/silo-1", static one => one with { CertificateEnd = Now.AddDays(20) })
                with { AuthorityEnd = Now.AddDays(3000) },
            "Warning certificates", "The certificate of north/silo-1, or its CA, expires on", "multidc certs silo north"),
        ["insecure silos"] = (Healthy.WithDatacenter(West, static one => one with { System = one.System! with { Open = "TLS is off" } }),
            "Warning access", "Silos in west are insecure: TLS is off", "docs/operate/security.md"),
        ["unequal rights"] = (
            Healthy.WithDatacenter(West, static one => one with
            {
                System = one.System! with { Silos = [new("west/silo-1", "Report", "Require")] },
            }),
            "Warning access", "Silos differ in MultiDc:Access:Mode: ", "Finish the change"),
        ["no backup"] = (Healthy with { Backups = Backups with { Newest = null } },
            "Critical backups", "There is no backup in /backup", "multidc backup create /backup"),
        ["old backup"] = (Healthy with { Backups = Backups with { Newest = Now.AddHours(-30) } },
            "Warning backups", "The newest backup in /backup is 30 hours old", "multidc backup create /backup"),
        ["backup without a keyspace"] = (Healthy with { Backups = Backups with { Keyspaces = ["carts"] } },
            "Warning backups", "lacks keyspace orders", "multidc backup create /backup"),
        ["backup of another system"] = (Healthy with { Backups = Backups with { ClusterId = "staging" } },
            "Critical backups", "belongs to another system, 'staging', and this one is 'shop'", "multidc backup create"),
        ["damaged backup"] = (Healthy with { Backups = Backups with { Newest = null, Damage = "line 3 is damaged" } },
            "Critical backups", "line 3 is damaged", "multidc backup create /backup"),
    };

    private static SystemFacts WithSecond(SiloShare silo) =>
        Healthy.WithBalance(East, one => one with { Silos = one.Silos.SetItem(1, silo) });

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void What_is_harmed_is_the_only_finding(string name)
    {
        var (facts, expected, text, remedy) = Cases[name];
        var finding = Assert.Single(Examination.Of(facts).Findings);
        Assert.Equal(expected, $"{finding.Severity} {finding.Check}");
        Assert.Contains(text, finding.Text, StringComparison.Ordinal);
        Assert.Contains(remedy, finding.Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_command_that_is_suggested_can_be_pasted(string name)
    {
        var remedy = Assert.Single(Examination.Of(Cases[name].Facts with { Connection = " --config east.json" }).Findings).Remedy;
        foreach (Match suggested in Suggested().Matches(remedy))
        {
            var root = MultiDcCommand.Create(new()
            {
                In = Stream.Null, Out = TextWriter.Null, Error = TextWriter.Null, ErrorIsTerminal = false, WorkingFolder = "/",
            });
            var parsed = root.Parse(suggested.Groups[1].Value);
            Assert.True(parsed.Errors.Count == 0, $"{remedy}: {string.Join("; ", parsed.Errors)}");
            Assert.True(parsed.CommandResult.Command is not RootCommand and { Action: not null }, remedy);

            // Certificates are files, for which no system is needed.
            Assert.Equal(
                parsed.CommandResult.Command.Parents.Any(static one => one.Name == "certs") ? null : "east.json",
                parsed.GetResult("--config") is null ? null : parsed.GetValue<FileInfo?>("--config")?.Name);
        }
    }

    [Fact]
    public void A_healthy_system_has_no_findings()
    {
        Assert.Empty(Examination.Of(Healthy with { Redis = Redis, Backups = Backups }).Findings);

        // A witness, several replicas, and who wants to survive the loss of silos only.
        Assert.Empty(Examination.Of(Of(new("orders", 6, [East, North, West]) { Replicas = [2, 2, 2] })).Findings);
        Assert.Empty(Examination.Of(Of(new("orders", 6, [East]) { Replicas = [3], Survives = SurvivalGoal.Silo })).Findings);
    }

    [Fact]
    public void Leaders_are_no_finding_when_the_silos_prefer_their_datacenter() => Assert.Empty(Examination.Of(
        Of(new("orders", 8, [East, North, West])).LedFrom(North)
            .WithDatacenter(East, static one => one with { System = one.System! with { PreferredLeaders = [North] } })).Findings);

    [Fact]
    public void What_silos_do_not_tell_is_no_finding()
    {
        var silent = Healthy with
        {
            Silos = [.. Healthy.Silos.Select(static one => one with { Usage = new(one.Usage.Silo, Guid.Empty, default, 0, null, 0) })],
            Datacenters = [.. Healthy.Datacenters.Select(static one => new DatacenterFacts(one.Name, true))],
        };
        var (findings, notChecked) = Examination.Of(silent);
        Assert.Empty(findings);
        Assert.Empty(notChecked);
    }

    [Fact]
    public void A_silo_that_others_refuse_is_named_by_status_and_doctor()
    {
        var refusal = SiloProtocol.FindRefusal("Silo east/1", SiloProtocol.Minimum - 1, 0)!;
        var health = new MultiDc.Grains.SiloHealth([], false, false) { RefusedSilos = [refusal] };
        var facts = Healthy with { Replicas = [.. Healthy.Replicas.Select(one => one with { Health = health })] };

        Assert.Equal([refusal], MultiDc.CommandLine.Status.StatusVerdict.Of(facts.Ring, facts.Replicas, facts.Earlier).Reasons);
        var finding = Assert.Single(Examination.Of(facts).Findings, static one => one.Check == Check.Releases);
        Assert.Equal((Severity.Critical, refusal), (finding.Severity, finding.Text));
    }

    [Fact]
    public void A_replica_that_does_not_run_is_named_with_its_reason()
    {
        var refused = Healthy.WithReplicas(static one =>
            one.Replica == "orders/0@west" ? one with { State = "refused", Detail = "its store was rolled back" } : one);
        var findings = Examination.Of(refused).Findings;
        Assert.Equal(["survival", "replicas"], findings.Select(static one => one.Check));
        Assert.Equal("1 replica on silo west/silo-1 is refused: its store was rolled back", findings[1].Text);
    }

    [Fact]
    public void A_system_on_one_machine_is_told_so_once()
    {
        var local = Healthy with
        {
            Silos = [.. Healthy.Silos.Select(static one => one with { Usage = one.Usage with { Machine = "laptop" } })],
        };
        var diagnosis = Examination.Of(local);
        Assert.Equal(
            "All silos run on one machine. This is suitable only for development",
            Assert.Single(diagnosis.Findings).Text);
        Assert.False(diagnosis.IsBad);

        var insecure = local.WithDatacenter(East, static one => one with { System = one.System! with { Open = "TLS is off" } });
        Assert.Equal(["access", "machines"], Examination.Of(insecure).Findings.Select(static one => one.Check));

        // Also while a datacenter is down.
        Assert.Equal(["survival", "machines"], Examination.Of(local.Without(North)).Findings.Select(static one => one.Check));
    }

    [GeneratedRegex("multidc (.+?)(?= {4}#|'|$)")]
    private static partial Regex Suggested();

    [Fact]
    public void The_worst_comes_first()
    {
        var facts = Healthy.Without(West) with
        {
            Backups = Backups with { Newest = Now.AddDays(-9) }, Redis = Redis with { AppendsOnly = false },
        };
        Assert.Equal(
            [Severity.Critical, Severity.Critical, Severity.Warning], Examination.Of(facts).Findings.Select(static one => one.Severity));
    }

    private static BackupStatus Writing => new("s3://b", true, null, []);

    private static BackupAge Unverified => new("orders", true, default, TimeSpan.FromHours(1))
    {
        VerifiedAge = TimeSpan.FromDays(1), VerifiedLimit = TimeSpan.FromHours(12),
    };

    private static BackupStatus Damaged => Writing with
    {
        Damage = [new("orders", "a part is missing")], Keyspaces = [Unverified with { VerifiedAge = default }],
    };

    private static SystemFacts WithBackupKeys(string[] inEast, string[] elsewhere) => Healthy with
    {
        Silos =
        [
            .. Healthy.Silos.Select(silo => silo with
            {
                Usage = silo.Usage with { Backups = Writing with { KeyIds = [.. silo.Datacenter == East ? inEast : elsewhere] } },
            }),
        ],
    };

    private static SystemFacts BackedUp(BackupStatus status) =>
        Healthy with { Silos = [.. Healthy.Silos.Select(silo => silo with { Usage = silo.Usage with { Backups = status } })] };
}

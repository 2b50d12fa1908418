using System.Globalization;
using System.Reflection;

namespace MultiDc.Host.Tests.Examples;

/// <summary>Each number in the table of docs/reference/limits.md is that of the code.</summary>
[Trait("Check", "true")]
public sealed class LimitsPageTests
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    // By name, because many of them are private. For an option, its default counts.
    private static readonly Dictionary<string, string> Sources = new()
    {
        ["Size of a key, or of the prefix of a scan, count or watch"] = "KeyLimits.MaxKeyBytes",
        ["Value size"] = "KeyLimits.MaxValueBytes",
        ["Entries per scan page"] = "IMultiDcClient.MaxScanPageEntries",
        ["Memory per snapshot"] = "SnapshotOptions.MaxBytes",
        ["Conditions per batch"] = "BatchOperation.MaxCompares",
        ["Operations per branch"] = "BatchOperation.MaxOperations",
        ["Total size of a batch's keys and values"] = "BatchOperation.MaxBytes",
        ["Total size of a batch's results"] = "BatchOperation.MaxResultBytes",
        ["Keys read, or keys written, per transaction"] = "MultiDcTransaction.MaxKeys",
        ["Shards per batch or transaction that writes"] = "TransactionLimits.MaxShards",
        ["Transactions holding keys, per shard"] = "TransactionLimits.MaxOpenOfShard",
        ["Total size of held keys, per shard"] = "TransactionLimits.MaxHeldKeyBytesOfShard",
        ["Committed transactions waiting for other shards, per shard"] = "TransactionLimits.MaxUnfinishedOfShard",
        ["Running transactions and requests waiting for them, per silo"] = "TransactionBudget.DefaultMaxBytes",
        ["Register key size"] = "RegisterLimits.MaxKeyBytes",
        ["Register value size"] = "RegisterLimits.MaxValueBytes",
        ["Register requests in progress, per silo"] = "Proposer.MaxPendingBytes",
        ["Leases per shard"] = "LeaseLimits.MaxLeasesOfShard",
        ["Keys per lease"] = "LeaseLimits.MaxKeysOfLease",
        ["Leases renewed per call"] = "LeaseLimits.MaxLeasesOfCall",
        ["Time to live of a lease"] = "LeaseLimits.MaxTtl",
        ["Time to live of a key"] = "TimeToLive.MaxLength",
        ["Guards per shard"] = "Guard.MaxGuardsOfShard",
        ["Guard name"] = "Guard.MaxNameBytes",
        ["Lock holder name"] = "MultiDcLocks.MaxHolderBytes",
        ["Slots per semaphore"] = "MultiDcLocks.MaxPlaces",
        ["Keyspaces per system"] = "KeyspaceAdmission.MaxKeyspaces",
        ["Shards per system"] = "KeyspaceAdmission.MaxShards",
        ["Size of the ring (the list of keyspaces and silos)"] = "KeyspaceAdmission.MaxRingBytes",
        ["Shards per keyspace"] = "KeyspaceDescriptor.MaxShardCount",
        ["Total size of a keyspace's split points"] = "KeyspaceDescriptor.MaxSplitBytes",
        ["Replicas of a shard per datacenter"] = "ReplicaPlace.MaxPerDatacenter",
        ["Characters in a keyspace or datacenter name"] = "Names.MaxLength",
        ["Restorable dropped keyspaces"] = "DroppedKeyspace.MaxCount",
        ["Total size of dropped keyspaces' split points"] = "DroppedKeyspace.MaxSplitBytes",
        ["Gateways per added datacenter"] = "DatacenterOrders.MaxGateways",
        ["Concurrent replica moves per datacenter"] = "BalanceCommand.MostMovesAtOnce",
        ["Roles across all users"] = "AccessRecord.MaxRoles",
        ["Tokens across all users"] = "TokenRecord.MaxTokens",
        ["User name"] = "AccessRole.MaxUserBytes",
        ["Viewers per console"] = "SystemWatch.MaxViewers",
        ["Concurrent data reads per console"] = "DataLimits.MaxReads",
        ["Live change streams per console"] = "DataLimits.MaxStreams",
        ["Concurrent requests per client and shard"] = "ShardRouterOptions.MaxConcurrentRequestsPerShard",
        ["Queued requests per client and shard"] = "ShardRouterOptions.MaxWaitingRequestsPerShard",
        ["Queued requests per replica"] = "ReplicaPumpOptions.MaxWaitingRequests",
        ["Queued priority requests per replica"] = "ReplicaInbox.ReservedRequests",
        ["Waiting watchers per replica"] = "MultiDcOptions.MaxWaitingWatchers",
        ["Writer sessions per shard"] = "KeyValueStateMachine.MaxSessions",
        ["Shards tracked per read session"] = "SessionToken.MaxShards",
        ["Size of any field except a value"] = "RequestLimits.MaxFieldBytes",
        ["Items in any list"] = "RequestLimits.MaxListItems",
        ["Total size of a request"] = "RequestLimits.MaxRequestBytes",
        ["Size of a message at a gateway"] = "GatewayLimits.MaxBodyBytes",
        ["Size of a message's grain key and request context"] = "GatewayLimits.MaxHeadBytes",
        ["Nesting of a message's objects"] = "MessageScan.MaxDepth",
        ["Fields of a message"] = "MessageScan.MaxFields",
        ["Size of a type name in a message"] = "MessageScan.MaxTypeNameBytes",
        ["Concurrent TLS handshakes per silo"] = "HandshakeLimit.Most",
        ["Concurrent TLS handshakes per source address"] = "HandshakeLimit.MostOfAddress",
        ["Connections to the web port"] = "WebPort.MaxConnections",
        ["Characters per line of `batch`"] = "BatchCommand.MaxLineCharacters",
        ["Row size for `load`"] = "RowRules.MaxLineBytes",
        ["Columns in a CSV file"] = "CsvHeaderSearch.MaxColumns",
        ["Rows for `demo --load`"] = "DemoDataSet.MaxRows",
        ["Configuration file size"] = "ConfigurationFile.MaxBytes",
        ["Certificate file size"] = "PemFile.MaxBytes",
    };

    [Fact]
    public void The_table_has_the_numbers_of_the_code()
    {
        var types = Directory.EnumerateFiles(AppContext.BaseDirectory, "*.dll").Select(Path.GetFileNameWithoutExtension)
            .Where(static name => name == "multidc" || name!.StartsWith("MultiDc.", StringComparison.Ordinal))
            .SelectMany(static name => Assembly.Load(name!).GetTypes()).ToLookup(static type => type.Name);
        var rows = File.ReadLines(Repository.PathOf("docs", "reference", "limits.md")).Where(static line => line.StartsWith('|')).Skip(2)
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries));
        Assert.Equal(
            Sources.Select(source => $"{source.Key}: {ValueOf(source.Value.Split('.'))}").Order(),
            rows.Select(static cells => $"{cells[2]}: {Parse(cells[3].Split(' '))}").Order());

        object? ValueOf(string[] name) => Assert.Single(types[name[0]].SelectMany(type => type.GetMember(name[1], Any))) switch
        {
            FieldInfo constant => constant.GetValue(null),
            var option => ((PropertyInfo)option).GetValue(Activator.CreateInstance(option.DeclaringType!, nonPublic: true)),
        };
    }

    private static object Parse(string[] words)
    {
        var number = int.Parse(words[0], NumberStyles.AllowThousands, CultureInfo.InvariantCulture);
        return words[1..] switch
        {
            [] or ["bytes"] => number,
            ["KiB"] => number * 1024,
            ["MiB"] => number * 1024 * 1024,
            ["hours"] => TimeSpan.FromHours(number),
            ["days"] => TimeSpan.FromDays(number),
            _ => throw new FormatException($"'{string.Join(' ', words)}' has an unknown unit"),
        };
    }
}

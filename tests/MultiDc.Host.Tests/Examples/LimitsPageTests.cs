using System.Globalization;
using System.Reflection;

namespace MultiDc.Host.Tests.Examples;

/// <summary>Each number in the table of docs/reference/limits.md is that of the code.</summary>
public sealed class LimitsPageTests
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    // By name, because many of them are private. For an option, its default counts.
    private static readonly Dictionary<string, string> Sources = new()
    {
        ["a key"] = "KeyLimits.MaxKeyBytes",
        ["a value"] = "KeyLimits.MaxValueBytes",
        ["entries of a page of a scan"] = "IMultiDcClient.MaxScanPageEntries",
        ["conditions of a batch"] = "BatchOperation.MaxCompares",
        ["operations of each branch"] = "BatchOperation.MaxOperations",
        ["keys and values of a batch"] = "BatchOperation.MaxBytes",
        ["results of a batch"] = "BatchOperation.MaxResultBytes",
        ["keys that a transaction reads, or writes"] = "MultiDcTransaction.MaxKeys",
        ["shards of a batch or transaction that writes"] = "TransactionLimits.MaxShards",
        ["transactions that hold keys in a shard"] = "TransactionLimits.MaxOpenOfShard",
        ["keys that they hold in a shard"] = "TransactionLimits.MaxHeldKeyBytesOfShard",
        ["transactions that a shard has committed, and others have not finished"] = "TransactionLimits.MaxUnfinishedOfShard",
        ["transactions in progress at a silo, and requests that wait for them"] = "TransactionBudget.DefaultMaxBytes",
        ["the key of a register"] = "RegisterLimits.MaxKeyBytes",
        ["the value of a register"] = "RegisterLimits.MaxValueBytes",
        ["requests to registers in progress at a silo"] = "Proposer.MaxPendingBytes",
        ["leases of a shard"] = "LeaseLimits.MaxLeasesOfShard",
        ["keys of a lease"] = "LeaseLimits.MaxKeysOfLease",
        ["leases that one call renews"] = "LeaseLimits.MaxLeasesOfCall",
        ["time to live of a lease"] = "LeaseLimits.MaxTtl",
        ["time to live of a key"] = "TimeToLive.MaxLength",
        ["guards of a shard"] = "Guard.MaxGuardsOfShard",
        ["the name of a guard"] = "Guard.MaxNameBytes",
        ["the name of a lock's holder"] = "MultiDcLocks.MaxHolderBytes",
        ["places of a semaphore"] = "MultiDcLocks.MaxPlaces",
        ["keyspaces of a system"] = "KeyspaceAdmission.MaxKeyspaces",
        ["shards of a system"] = "KeyspaceAdmission.MaxShards",
        ["the ring's list of keyspaces and silos"] = "KeyspaceAdmission.MaxRingBytes",
        ["shards of a keyspace"] = "KeyspaceDescriptor.MaxShardCount",
        ["split points of a keyspace"] = "KeyspaceDescriptor.MaxSplitBytes",
        ["replicas of a shard in a datacenter"] = "ReplicaPlace.MaxPerDatacenter",
        ["characters of the name of a keyspace or datacenter"] = "Names.MaxLength",
        ["dropped keyspaces that can be restored"] = "DroppedKeyspace.MaxCount",
        ["split points of all dropped keyspaces"] = "DroppedKeyspace.MaxSplitBytes",
        ["gateways of a datacenter that is added"] = "DatacenterOrders.MaxGateways",
        ["replicas of a datacenter that move at once"] = "BalanceCommand.MostMovesAtOnce",
        ["roles of all users"] = "AccessRecord.MaxRoles",
        ["tokens of all users"] = "TokenRecord.MaxTokens",
        ["the name of a user"] = "AccessRole.MaxUserBytes",
        ["viewers of a silo's console"] = "SystemWatch.MaxViewers",
        ["reads of data that a console makes at once"] = "DataLimits.MaxReads",
        ["streams of live changes of a console"] = "DataLimits.MaxStreams",
        ["requests of a client in progress on a shard"] = "ShardRouterOptions.MaxConcurrentRequestsPerShard",
        ["requests of a client that wait for a shard"] = "ShardRouterOptions.MaxWaitingRequestsPerShard",
        ["requests that wait at a replica"] = "ReplicaPumpOptions.MaxWaitingRequests",
        ["requests with priority that wait before them"] = "ReplicaInbox.ReservedRequests",
        ["watchers that wait at a replica"] = "MultiDcOptions.MaxWaitingWatchers",
        ["sessions of writers that a shard remembers"] = "KeyValueStateMachine.MaxSessions",
        ["shards that a read session remembers"] = "SessionToken.MaxShards",
        ["TLS handshakes in progress at a silo"] = "HandshakeLimit.Most",
        ["TLS handshakes in progress of one address"] = "HandshakeLimit.MostOfAddress",
        ["connections to the web port"] = "WebPort.MaxConnections",
        ["characters of a line of `batch`"] = "BatchCommand.MaxLineCharacters",
        ["a row of `load`"] = "RowRules.MaxLineBytes",
        ["columns of a CSV file"] = "CsvHeaderSearch.MaxColumns",
        ["rows of `demo --load`"] = "DemoDataSet.MaxRows",
        ["a configuration file"] = "ConfigurationFile.MaxBytes",
        ["a file of certificates"] = "PemFile.MaxBytes",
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

using System.Text.Json;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Output;

/// <summary>The ring, its keyspaces and replicas in JSON.</summary>
internal static class RingJson
{
    public static void WriteRing(Utf8JsonWriter json, RingSnapshot ring, SystemSecurity security, StatusVerdict? verdict)
    {
        json.WriteString("type", "ring");
        json.WriteNumber("version", ring.Version.Value);
        json.WriteStartArray("members");
        foreach (var member in ring.Members)
        {
            json.WriteStartObject();
            json.WriteString("silo", member.Silo);
            json.WriteString("datacenter", member.Datacenter.Value);
            json.WriteNumber("weight", member.Weight);
            if (security.Silos.FirstOrDefault(silo => silo.Silo == member.Silo) is { } silo)
            {
                json.WriteString("access", JsonNamingPolicy.CamelCase.ConvertName(silo.Access));
                json.WriteString("tls", JsonNamingPolicy.CamelCase.ConvertName(silo.Tls));
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("keyspaces");
        foreach (var keyspace in ring.Keyspaces)
        {
            json.WriteStartObject();
            WriteKeyspace(json, keyspace);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (verdict is not null)
        {
            json.WriteBoolean("safe", verdict.IsSafe);
            json.WriteStartArray("reasons");
            foreach (var reason in verdict.Reasons)
            {
                json.WriteStringValue(reason);
            }

            json.WriteEndArray();
            WriteSlowSilos(json, verdict.Slow);
        }

        if (security.Open.Count > 0)
        {
            json.WriteStartArray("open");
            foreach (var (datacenter, reason) in security.Open)
            {
                json.WriteStartObject();
                json.WriteString("datacenter", datacenter.Value);
                json.WriteString("reason", reason);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }
    }

    public static void WriteKeyspace(Utf8JsonWriter json, KeyspaceDescriptor keyspace)
    {
        json.WriteString("name", keyspace.Name);
        json.WriteNumber("shardCount", keyspace.ShardCount);
        WriteNames("datacenters", keyspace.Datacenters);
        if (keyspace.HasRegisters)
        {
            json.WriteBoolean("registers", true);
        }

        if (keyspace.NextAcceptors is { } next)
        {
            WriteNames("rebuildIn", next.Datacenters);
        }

        if (!keyspace.HasOneReplicaEach)
        {
            WriteCounts("replicas", keyspace.Replicas);
        }

        if (keyspace.IsChangingReplicas)
        {
            WriteCounts("replicasAfter", keyspace.ReplicasAfter);
        }

        if (!keyspace.Witnesses.IsDefaultOrEmpty)
        {
            WriteNames("witnesses", keyspace.Witnesses);
        }

        if (keyspace.Partitioning == Partitioning.Range)
        {
            json.WriteStartArray("splitPoints");
            foreach (var split in keyspace.SplitPoints.IsDefault ? [] : keyspace.SplitPoints)
            {
                json.WriteStartObject();
                JsonLine.WriteBytes(json, "key", split.Span);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        if (!keyspace.PreferredLeaders.IsDefaultOrEmpty)
        {
            WriteNames("leaders", keyspace.PreferredLeaders);
        }
        else if (LeaderPolicies.NameOf(keyspace.LeaderPolicy) is { } policy)
        {
            json.WriteString("leaderPolicy", policy);
        }

        if (keyspace.ReadDefault is { } read)
        {
            json.WriteString("read", read.ToString());
        }

        if (keyspace.MaxValueBytes is { } max)
        {
            json.WriteNumber("maxValueBytes", max);
        }

        if (keyspace.SplitAtBytes is { } splitAt)
        {
            json.WriteNumber("splitAtBytes", splitAt);
        }

        if (keyspace.Split is { } other)
        {
            json.WriteStartObject("split");
            json.WriteString("phase", $"{other.Phase}".ToLowerInvariant());
            json.WriteNumber("otherShards", other.ShardCount);
            json.WriteEndObject();
        }

        if (keyspace.MaxShardBytes is { } maxShard)
        {
            json.WriteNumber("maxShardBytes", maxShard);
        }

        if (keyspace.Survives is { } goal)
        {
            json.WriteString("survives", OutcomeJson.NameOf(goal.ToString()));
        }

        if (keyspace.HasTransactions)
        {
            json.WriteBoolean("transactions", true);
        }

        if (keyspace.HasFollowerCommits)
        {
            json.WriteBoolean("followerCommits", true);
        }

        if (keyspace.IsRestoring)
        {
            json.WriteBoolean("restoring", true);
        }

        if (keyspace.Purpose is { } purpose)
        {
            json.WriteString("purpose", KeyspacePurposes.NameOf(purpose));
        }

        void WriteCounts(string name, IEnumerable<int> counts)
        {
            json.WriteStartArray(name);
            foreach (var count in counts)
            {
                json.WriteNumberValue(count);
            }

            json.WriteEndArray();
        }

        void WriteNames(string name, IEnumerable<DatacenterId> datacenters)
        {
            json.WriteStartArray(name);
            foreach (var datacenter in datacenters)
            {
                json.WriteStringValue(datacenter.Value);
            }

            json.WriteEndArray();
        }
    }

    public static void WriteReplica(Utf8JsonWriter json, ReplicaStatus replica, RingSnapshot? ring)
    {
        json.WriteString("type", "replica");
        json.WriteString("replica", replica.Replica);
        if (AcceptorStatus.Of(ring, replica) is { } acceptor)
        {
            json.WriteString("acceptorOf", acceptor.Keyspace.Name);
        }

        json.WriteString("silo", replica.Silo);
        json.WriteString("state", replica.State);
        json.WriteString("detail", replica.Detail);
        json.WriteString("role", replica.Role);
        json.WriteNumber("term", replica.Term);
        json.WriteString("leader", replica.Leader?.Value);
        if (replica.LeaderOrdinal > 1)
        {
            json.WriteNumber("leaderOrdinal", replica.LeaderOrdinal);
        }

        json.WriteNumber("commitIndex", replica.CommitIndex);
        json.WriteNumber("appliedIndex", replica.AppliedIndex);
        json.WriteNumber("lastIndex", replica.LastIndex);
        json.WriteNumber("epoch", replica.Epoch);
        if (replica.CatchUps is { } behind)
        {
            json.WriteStartArray("catchUps");
            Array.ForEach(behind, one => WriteCatchUp(json, one));
            json.WriteEndArray();
        }
    }

    private static void WriteCatchUp(Utf8JsonWriter json, ReplicaCatchUp one)
    {
        json.WriteStartObject();
        json.WriteString("replica", one.Replica);
        json.WriteBoolean("needsSnapshot", one.NeedsSnapshot);
        WriteIfKnown("bytesLeft", one.BytesLeft);
        WriteIfKnown("secondsLeft", one.SecondsLeft);
        WriteIfKnown("writeBytesPerSecond", one.WriteBytesPerSecond);
        json.WriteEndObject();

        void WriteIfKnown(string name, long? number)
        {
            if (number is { } known)
            {
                json.WriteNumber(name, known);
            }
        }
    }

    private static void WriteSlowSilos(Utf8JsonWriter json, IReadOnlyList<Degradation> verdicts)
    {
        if (verdicts.Count == 0)
        {
            return;
        }

        json.WriteStartArray("slowSilos");
        foreach (var verdict in verdicts)
        {
            json.WriteStartObject();
            json.WriteString("datacenter", verdict.Datacenter.Value);
            json.WriteString("silo", verdict.Silo);
            json.WriteString("state", verdict.State);
            json.WriteString("cause", Degradation.NameOf(verdict.Cause));
            json.WriteNumber("delayMs", Math.Round(verdict.Delay.TotalMilliseconds));
            json.WriteNumber("elsewhereMs", Math.Round(verdict.Elsewhere.TotalMilliseconds));
            json.WriteString("text", verdict.Describe());
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}

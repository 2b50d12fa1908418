using System.Text.Json;
using MultiDc.Client;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Output;

/// <summary>
/// One JSON object per line. The names are part of the command line's interface. Keys and values that are not UTF-8 appear as
/// <c>keyBase64</c> and <c>valueBase64</c> instead of <c>key</c> and <c>value</c>.
/// </summary>
internal sealed class JsonResultWriter(TextWriter output) : IResultWriter
{
    public void Read(string key, ReadResult result, SessionToken? token, Stream? raw) => Line(json =>
    {
        switch (result)
        {
            case ReadServed { Entry: { } entry }:
                json.WriteString("outcome", "found");
                OutcomeJson.WriteEntry(json, entry);
                break;
            case ReadServed:
                json.WriteString("outcome", "absent");
                json.WriteString("key", key);
                break;
            case ReadRejected rejected:
                json.WriteString("outcome", "rejected");
                json.WriteString("key", key);
                OutcomeJson.WriteReason(json, rejected.Reason, rejected.Detail);
                break;
        }

        if (result is ReadServed { Datacenter.Value: not null } served)
        {
            json.WriteString("level", OutcomeJson.NameOf(served.Level.ToString()));
            json.WriteNumber("revision", served.Revision.Value);
            if (served.Staleness is { } staleness)
            {
                json.WriteNumber("stalenessMilliseconds", Math.Round(staleness.TotalMilliseconds, 3));
            }

            json.WriteString("datacenter", served.Datacenter.Value);
        }

        OutcomeJson.WriteToken(json, token);
    });

    public void Write(string key, WriteResult result, SessionToken? token) => WriteOutcome("key", key, result, token);

    public void KeyspaceChanged(string name, WriteResult result) => WriteOutcome("keyspace", name, result, null);

    public void KeyspaceDropped(string name, bool isForGood, bool isDropped, WriteResult result) =>
        KeyspaceChanged(name, isDropped && result is Unknown ? new Unknown(CommandOutcomes.DescribeDropped(name)) : result);

    public void DroppedKeyspaces(IReadOnlyList<DroppedKeyspace> keyspaces)
    {
        foreach (var dropped in keyspaces)
        {
            Line(json =>
            {
                json.WriteString("keyspace", dropped.Keyspace.Name);
                json.WriteNumber("drop", dropped.DroppedIn.Value);
                json.WriteString("droppedAt", dropped.DroppedAt.UtcDateTime);
                json.WriteNumber("hoursLeft", dropped.HoursLeft);
                json.WriteNumber("shardCount", dropped.Keyspace.ShardCount);
            });
        }
    }

    public void KeyspaceRestored(string name, OperatorReply reply) => Operated(reply, ("keyspace", name));

    public void KeyspaceErased(string name, OperatorReply reply) => Operated(reply, ("keyspace", name));

    public void SiloForgotten(string silo, ForgetSiloReply reply) => Line(json =>
    {
        if (reply.Failure is { } failure)
        {
            OutcomeJson.Write(json, failure, ("silo", silo));
            return;
        }

        json.WriteString("outcome", "applied");
        json.WriteString("silo", silo);
        json.WriteBoolean("wasForgotten", reply.WasForgotten);
        json.WriteNumber("replicas", reply.Replicas);
    });

    public void DatacenterAdded(DatacenterId datacenter, OperatorReply reply) => Operated(reply, ("datacenter", datacenter.Value));

    public void DatacenterReplaced(DatacenterId datacenter, DatacenterId successor, OperatorReply reply) =>
        Operated(reply, ("datacenter", datacenter.Value), ("successor", successor.Value));

    public void DatacenterRemoved(DatacenterId datacenter, OperatorReply reply) => Operated(reply, ("datacenter", datacenter.Value));

    public void Datacenters(IReadOnlyList<ListedDatacenter> datacenters)
    {
        foreach (var one in datacenters)
        {
            Line(json =>
            {
                json.WriteString("datacenter", one.Name.Value);
                json.WriteBoolean("isUp", one.IsUp);
                json.WriteNumber("silos", one.Silos);
                json.WriteNumber("keyspaces", one.Keyspaces);
                json.WriteBoolean("isAdded", one.Added is not null);
                if (one.Added is { } added)
                {
                    json.WriteStartArray("gateways");
                    foreach (var gateway in added.Gateways)
                    {
                        json.WriteStringValue(gateway);
                    }

                    json.WriteEndArray();
                }
            });
        }
    }

    public void SiloDrained(SiloName silo, bool isLeaving, OperatorReply reply) => Operated(reply, ("silo", silo.ToString()));

    public void SiloRemoved(SiloName silo, OperatorReply reply) => Operated(reply, ("silo", silo.ToString()));

    public void ReplicaMoved(ReplicaAddress replica, SiloName silo, OperatorReply reply) =>
        Operated(reply, ("replica", replica.ToString()), ("silo", silo.ToString()));

    public void BalanceChanged(DatacenterId datacenter, bool isOn, OperatorReply reply) =>
        Operated(reply, ("datacenter", datacenter.Value));

    public void Balance(IReadOnlyList<(DatacenterId Datacenter, BalanceReport Report)> reports)
    {
        foreach (var (datacenter, report) in reports)
        {
            Line(json =>
            {
                if (report.Failure is { } failure)
                {
                    OutcomeJson.Write(json, failure, ("datacenter", datacenter.Value));
                }
                else
                {
                    BalanceJson.Write(json, datacenter, report);
                }
            });
        }
    }

    public void RightsChanged(string user, OperatorReply reply) => Operated(reply, ("user", user));

    public void Roles(RoleReport report)
    {
        foreach (var user in report.Administrators)
        {
            Line(json =>
            {
                json.WriteString("user", user);
                json.WriteBoolean("isAdministrator", true);
            });
        }

        foreach (var role in report.Roles)
        {
            Line(json => AccessJson.Write(json, role));
        }
    }

    public void Caller(CallerReport report) => Line(json => AccessJson.Write(json, report));

    public void TokenCreated(string id, string user, string token, OperatorReply reply) =>
        Operated(reply, reply.Failure is null ? [("id", id), ("user", user), ("token", token)] : [("id", id), ("user", user)]);

    public void TokenRevoked(string id, OperatorReply reply) => Operated(reply, ("id", id));

    public void Tokens(IReadOnlyList<TokenInfo> tokens)
    {
        foreach (var token in tokens)
        {
            JsonLine.Write(output, new { token.Id, token.User, CreatedAt = token.CreatedAt.UtcDateTime });
        }
    }

    private void Operated(OperatorReply reply, params (string What, string Name)[] subjects) => Line(json =>
    {
        if (reply.Failure is { } failure)
        {
            OutcomeJson.Write(json, failure, subjects[0]);
        }
        else
        {
            json.WriteString("outcome", "applied");
            json.WriteString(subjects[0].What, subjects[0].Name);
        }

        foreach (var (what, name) in subjects.Skip(1))
        {
            json.WriteString(what, name);
        }

        if (reply.Failure is null)
        {
            json.WriteBoolean("hasChanged", reply.HasChanged);
        }

        if (reply.Warning is { } warning)
        {
            json.WriteString("warning", warning);
        }
    });

    public void ReplicasAltered(string? keyspace, OperatorReply reply) =>
        Operated(reply, keyspace is null ? ("keyspaces", "all") : ("keyspace", keyspace));

    public void KeyspaceRebuilt(string keyspace, OperatorReply reply) => Operated(reply, ("keyspace", keyspace));

    public void ReplicasChange(KeyspaceDescriptor keyspace, ReplicaChangeReport report) => Line(json =>
    {
        if (report.Failure is { } failure)
        {
            OutcomeJson.Write(json, failure, ("keyspace", keyspace.Name));
            return;
        }

        json.WriteString("keyspace", keyspace.Name);
        json.WriteStartArray("waiting");
        foreach (var waiting in report.Waiting)
        {
            json.WriteStartObject();
            json.WriteNumber("shard", waiting.Shard);
            json.WriteString("detail", waiting.Detail);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    public void Keyspaces(IReadOnlyList<KeyspaceDescriptor> keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            Line(json => RingJson.WriteKeyspace(json, keyspace));
        }
    }

    private void WriteOutcome(string what, string name, WriteResult result, SessionToken? token) => Line(json =>
    {
        OutcomeJson.Write(json, result, (what, name));
        OutcomeJson.WriteToken(json, token);
    });

    public void Batch(BatchOperation batch, WriteResult result, SessionToken? token) => Line(json =>
    {
        OutcomeJson.Write(json, result);
        if (result is AppliedBatch applied)
        {
            json.WriteString("branch", applied.Succeeded ? "then" : "else");
            json.WriteStartArray("results");
            foreach (var (operation, step) in (applied.Succeeded ? batch.Then : batch.Else).Zip(applied.Results))
            {
                json.WriteStartObject();
                json.WriteString("operation", CommandOutcomes.NameOf(operation));
                if (step.Entry is { } entry)
                {
                    OutcomeJson.WriteEntry(json, entry);
                }
                else
                {
                    JsonLine.WriteBytes(json, "key", operation.Key.Span);
                }

                if (operation is GetOperation)
                {
                    json.WriteBoolean("found", step.Entry is not null);
                }

                if (step.Number is { } number)
                {
                    json.WriteNumber("number", number);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        OutcomeJson.WriteToken(json, token);
    });

    public void Deleted(DeletedKeys deleted, SessionToken? token) => Line(json =>
    {
        json.WriteNumber("deleted", deleted.Count);
        if (deleted.Failure is var (key, result))
        {
            json.WriteStartObject("failure");
            JsonLine.WriteBytes(json, "key", key.Span);
            OutcomeJson.Write(json, result);
            json.WriteEndObject();
        }
        else if (deleted.Refusal is { } refusal)
        {
            json.WriteString("outcome", "rejected");
            OutcomeJson.WriteReason(json, refusal.Reason, refusal.Detail);
        }

        OutcomeJson.WriteToken(json, token);
    });

    public void Entry(KeyValueEntry entry) => Line(json => OutcomeJson.WriteEntry(json, entry));

    public void Watched(WatchBatch batch) => Line(json =>
    {
        json.WriteString("shard", batch.Shard.ToString());
        json.WriteNumber("revision", batch.Revision.Value);
        json.WriteStartArray("events");
        foreach (var change in batch.Events)
        {
            json.WriteStartObject();
            json.WriteString("change", change.Entry is null ? "delete" : "put");
            if (change.Entry is { } entry)
            {
                OutcomeJson.WriteEntry(json, entry);
            }
            else
            {
                JsonLine.WriteBytes(json, "key", change.Key.Span);
            }

            if (change.PreviousRevision is { } previous)
            {
                json.WriteNumber("previousRevision", previous.Value);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteString("token", batch.Token.ToString());
    });

    // Every line has told it.
    public void WatchEnded(WatchToken? token)
    {
    }

    public void WatchCompacted(WatchCompactedException exception) => Line(json =>
    {
        json.WriteString("outcome", "compacted");
        json.WriteString("shard", exception.Shard.ToString());
        json.WriteNumber("asked", exception.Asked.Value);
        json.WriteNumber("oldest", exception.Oldest.Value);
        json.WriteString("detail", exception.Message);
    });

    public void ScanStopped(ScanToken? token)
    {
        if (token is not null)
        {
            Line(json => json.WriteString("next", token.ToString()));
        }
    }

    public void SnapshotEnded(WatchToken token) => Line(json => json.WriteString("token", token.ToString()));

    public void ScanRefused(RejectionReason reason, string detail) => Line(json =>
    {
        json.WriteString("outcome", "rejected");
        OutcomeJson.WriteReason(json, reason, detail);
    });

    public void Status(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, SystemSecurity security, StatusVerdict? verdict = null)
    {
        if (ring is not null)
        {
            Line(json => RingJson.WriteRing(json, ring, security, verdict));
        }

        foreach (var replica in replicas)
        {
            Line(json => RingJson.WriteReplica(json, replica, ring));
        }
    }

    public void Loaded(LoadSummary summary) => Line(json =>
    {
        json.WriteNumber("loaded", summary.Loaded);
        json.WriteNumber("skipped", summary.Skipped);
        json.WriteNumber("rejected", summary.Rejected);
        json.WriteNumber("unknown", summary.Unknown);
        json.WriteNumber("notTried", summary.NotTried);
        json.WriteNumber("seconds", Math.Round(summary.Elapsed.TotalSeconds, 3));
        if (summary.LoadedBefore > 0)
        {
            json.WriteNumber("loadedBefore", summary.LoadedBefore);
        }

        if (summary.Expired > 0)
        {
            json.WriteNumber("expired", summary.Expired);
        }

        if (summary.OfProcesses > 0)
        {
            json.WriteNumber("ofProcesses", summary.OfProcesses);
        }
    });

    private void Line(Action<Utf8JsonWriter> write) => JsonLine.Write(output, write);
}

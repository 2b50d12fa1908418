using System.Text.Json;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Host.Stores;

/// <summary>Writes a store as NDJSON. The names of the fields must not change. infra/README.md documents them.</summary>
internal sealed class StoreExport(StoreInspection store, bool withLog, bool withState, CancellationToken cancellationToken)
{
    /// <summary>Writes these replicas, or all replicas and the store's records.</summary>
    /// <returns>What the output lacks, because a log cannot be applied to its end, or is cut short.</returns>
    /// <exception cref="StoreCorruptedException">Something is damaged. Everything before it was written.</exception>
    public IReadOnlyList<string> Write(TextWriter output, IReadOnlyList<ReplicaName>? replicas)
    {
        List<string> problems = ((IStoppedStore)store).Loss is { } loss ? [$"the store is damaged: {loss}"] : [];
        JsonLine.Write(output, json => StoreJson.WriteStore(json, store));
        if (replicas is null)
        {
            foreach (var record in store.ListRecords())
            {
                JsonLine.Write(output, json =>
                {
                    json.WriteString("type", "record");
                    json.WriteString("name", record.Name);
                    JsonLine.WriteBytes(json, "value", record.Value.Span);
                });
            }
        }

        foreach (var name in replicas ?? store.ListReplicas())
        {
            var replica = store.Describe(name);
            JsonLine.Write(output, json => StoreJson.WriteReplica(json, replica));
            if (withLog)
            {
                WriteBacklog(output, replica, problems);
                store.ReadLog(replica, entry => WriteEntry(output, "entry", name, entry));
            }

            if (withState)
            {
                // This does not block: a stopped store answers on the caller's thread.
                var replayed = ReplayedReplica.OfAsync(store, replica, null, cancellationToken).GetAwaiter().GetResult();
                foreach (var row in replayed.State.Rows(default, null))
                {
                    WriteRow(output, name, row);
                }

                if (replayed.Problem is { } problem)
                {
                    problems.Add($"replica {name}: {problem}");
                }
            }
        }

        return problems;
    }

    private void WriteBacklog(TextWriter output, StoredReplica replica, List<string> problems)
    {
        try
        {
            store.ReadBacklog(replica, entry => WriteEntry(output, "backlogEntry", replica.Name, entry));
        }
        catch (StoreCorruptedException damage)
        {
            // The log and the state do not depend on it.
            problems.Add($"the backlog of replica {replica.Name}: {damage.Key}: {damage.Problem}");
        }
    }

    private void WriteEntry(TextWriter output, string type, ReplicaName replica, LogEntry entry)
    {
        cancellationToken.ThrowIfCancellationRequested();
        JsonLine.Write(output, json =>
        {
            json.WriteString("type", type);
            json.WriteString("replica", replica.Value);
            json.WriteNumber("index", entry.Index.Value);
            json.WriteNumber("term", entry.Term.Value);
            json.WriteString("kind", NameOf(entry.Kind.ToString()));
            if (entry.Kind == EntryKind.Configuration)
            {
                StoreJson.WriteMembers(json, ConfigurationCodec.Decode(entry.Payload));
            }
            else if (entry.Kind == EntryKind.Command)
            {
                WriteCommand(json, entry.Payload);
            }
        });
    }

    private static void WriteCommand(Utf8JsonWriter json, ReadOnlyMemory<byte> payload)
    {
        if (Read(() => StoredContent.OfCommand(payload)) is not { } command)
        {
            json.WriteBase64String("payloadBase64", payload.Span);
            return;
        }

        if (command is StoredSplit step)
        {
            json.WriteString("op", $"split{step.Text}");
            json.WriteBase64String("payloadBase64", payload.Span);
            return;
        }

        if (command is StoredLeaseExpiry expiry)
        {
            json.WriteString("op", "expireLeases");
            StoredOperationJson.WriteLeases(json, expiry.Leases);
            return;
        }

        if (command is StoredKeyExpiry keys)
        {
            json.WriteString("op", "expireKeys");
            json.WriteNumber("clockMilliseconds", keys.ClockMilliseconds);
            return;
        }

        if (command is StoredForgetting forgetting)
        {
            json.WriteString("op", "forgetDecisions");
            json.WriteStartArray("attempts");
            foreach (var attempt in forgetting.Attempts)
            {
                json.WriteStringValue(attempt.ToString());
            }

            json.WriteEndArray();
            return;
        }

        if (command is not StoredWrite write)
        {
            json.WriteString("op", "openSession");
            return;
        }

        json.WriteString("op", StoredOperationJson.NameOf(write.Operation));
        json.WriteNumber("session", write.Session.Value);
        json.WriteNumber("sequence", write.Sequence.Value);
        JsonLine.WriteBytes(json, "key", write.Operation.Key.Span);
        StoredOperationJson.WriteBody(json, write.Operation);
    }

    private void WriteRow(TextWriter output, ReplicaName replica, StateRow row)
    {
        cancellationToken.ThrowIfCancellationRequested();
        JsonLine.Write(output, json =>
        {
            var content = Read(() => StoredContent.OfRow(row));
            json.WriteString("type", content switch
            {
                StoredEntry => "key", StoredSession => "session", StoredGuard => "guard", StoredLease => "lease",
                StoredBoundKey => "boundKey", StoredClock => "clock", StoredTransactionMark => "transactionMark",
                StoredIntent => "intent", StoredDecision => "decision", StoredSplit split => $"split{split.Text}",
                StoredTrackers => "trackers", _ => "row",
            });
            json.WriteString("replica", replica.Value);
            switch (content)
            {
                case StoredEntry { Entry: var entry }:
                    JsonLine.WriteBytes(json, "key", entry.Key.Span);
                    JsonLine.WriteBytes(json, "value", entry.Value.Span);
                    json.WriteNumber("createRevision", entry.CreateRevision.Value);
                    json.WriteNumber("modifyRevision", entry.ModifyRevision.Value);
                    json.WriteNumber("version", entry.Version);
                    if (!entry.Lease.IsNone)
                    {
                        json.WriteNumber("lease", entry.Lease.Value);
                    }

                    break;
                case StoredSession session:
                    json.WriteNumber("session", session.Session.Value);
                    json.WriteNumber("lastSequence", session.LastSequence.Value);
                    json.WriteNumber("lastUsedAt", session.LastUsedAt.Value);
                    json.WriteString("outcome", session.Outcome is { } outcome ? NameOf(outcome.ToString()) : null);
                    json.WriteNumber("outcomeRevision", session.OutcomeRevision.Value);
                    if (session.Answer is AppliedNumber answer)
                    {
                        json.WriteNumber("number", answer.Number);
                    }

                    break;
                case StoredLease lease:
                    json.WriteNumber("lease", lease.Lease.Value);
                    json.WriteNumber("ttlMilliseconds", (ulong)lease.Ttl.TotalMilliseconds);
                    json.WriteNumber("renewedAt", lease.RenewedAt.Value);
                    json.WriteNumber("keys", lease.Keys);
                    break;
                case StoredBoundKey bound:
                    json.WriteNumber("lease", bound.Lease.Value);
                    JsonLine.WriteBytes(json, "key", bound.Key.Span);
                    break;
                case StoredClock clock:
                    json.WriteNumber("milliseconds", clock.Milliseconds);
                    break;
                case StoredGuard guard:
                    json.WriteString("name", guard.Name);
                    json.WriteNumber("token", guard.Token);
                    json.WriteNumber("raisedAt", guard.RaisedAt.Value);
                    break;
                case StoredIntent intent:
                    json.WriteString("attempt", intent.Attempt.ToString());
                    json.WriteNumber("preparedAt", intent.PreparedAt.Value);
                    StoredOperationJson.WriteBody(json, intent.Part);
                    break;
                case StoredDecision { Decision: var decision }:
                    json.WriteString("attempt", decision.Attempt.ToString());
                    StoredOperationJson.WriteShards(json, decision.Participants);
                    break;
                case StoredTrackers stored:
                    StoredOperationJson.WriteTrackers(json, stored.Trackers);
                    break;
                case StoredTransactionMark:
                    break;
                default:
                    json.WriteBase64String("rowBase64", row.Key.Span);
                    json.WriteBase64String("valueBase64", row.Value.Span);
                    break;
            }
        });
    }

    /// <summary>Returns null if this version cannot read the content. It is then exported as bytes.</summary>
    public static StoredContent? Read(Func<StoredContent> read)
    {
        try
        {
            return read();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static string NameOf(string name) => JsonNamingPolicy.CamelCase.ConvertName(name);
}

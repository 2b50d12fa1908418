using System.Text.Json;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Stores;

/// <summary>Writes a logged operation as JSON. The names of the fields must not change. infra/README.md documents them.</summary>
internal static class StoredOperationJson
{
    public static string NameOf(WriteOperation operation) => operation switch
    {
        PutOperation => "put",
        PatchOperation => "patch",
        DeleteOperation => "delete",
        DeletePrefixOperation => "deletePrefix",
        CompareAndSetOperation => "cas",
        AddOperation => "add",
        AppendOperation => "append",
        MaxOperation => "max",
        GetOperation => "get",
        BatchOperation => "batch",
        ForgetGuardOperation => "forgetGuard",
        GrantLeaseOperation => "grantLease",
        KeepAliveOperation => "keepAlive",
        RevokeLeaseOperation => "revokeLease",
        FenceOperation => "fence",
        TrackOperation => "track",
        PrepareOperation => "prepare",
        DecideOperation => "decide",
        FinishOperation => "finish",
        AskOperation => "ask",
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>Writes everything except the operation's name and key.</summary>
    public static void WriteBody(Utf8JsonWriter json, WriteOperation operation)
    {
        if (operation.Guard is { } guard)
        {
            json.WriteString("guard", guard.Name);
            json.WriteNumber("token", guard.Token);
        }

        if (operation is TransactionStep step)
        {
            json.WriteString("attempt", step.Attempt.ToString());
        }

        switch (operation)
        {
            case PrepareOperation prepare:
                WriteBody(json, prepare.Part);
                break;
            case DecideOperation decide:
                WriteShards(json, decide.Participants);
                json.WriteString("vote", JsonNamingPolicy.CamelCase.ConvertName(decide.Vote.ToString()));
                WriteBody(json, decide.Part);
                break;
            case FinishOperation finish:
                json.WriteBoolean("commit", finish.IsCommit);
                break;
            case PutOperation { Lease.IsNone: false } bound:
                json.WriteNumber("lease", bound.Lease.Value);
                JsonLine.WriteBytes(json, "value", bound.Value.Span);
                break;
            case PatchOperation patch:
                WritePatch(json, patch);
                break;
            case GrantLeaseOperation grant:
                json.WriteNumber("ttlMilliseconds", (ulong)grant.Ttl.TotalMilliseconds);
                break;
            case KeepAliveOperation keep:
                WriteLeases(json, keep.Leases);
                break;
            case RevokeLeaseOperation revoke:
                json.WriteNumber("lease", revoke.Lease.Value);
                break;
            case FenceOperation fence:
                json.WriteString("guard", fence.Name);
                break;
            case PutOperation put:
                JsonLine.WriteBytes(json, "value", put.Value.Span);
                break;
            case CompareAndSetOperation set:
                if (set.Expected is { } expected)
                {
                    JsonLine.WriteBytes(json, "expect", expected.Span);
                }
                else
                {
                    json.WriteNull("expect");
                }

                JsonLine.WriteBytes(json, "value", set.Value.Span);
                break;
            case AddOperation add:
                json.WriteNumber("number", add.Delta);
                break;
            case MaxOperation max:
                json.WriteNumber("number", max.Number);
                break;
            case AppendOperation append:
                JsonLine.WriteBytes(json, "value", append.Value.Span);
                break;
            case BatchOperation batch:
                WriteCompares(json, batch);
                WriteSteps(json, "then", batch.Then);
                WriteSteps(json, "else", batch.Else);
                if (batch.Grant is { } granted)
                {
                    WriteBody(json, granted);
                }

                if (batch.Maintains is { } indexes)
                {
                    json.WriteStartArray("maintains");
                    foreach (var index in indexes)
                    {
                        json.WriteStringValue(index.IndexPrefix);
                    }

                    json.WriteEndArray();
                }

                break;
            case TrackOperation track:
                json.WriteString("step", JsonNamingPolicy.CamelCase.ConvertName(track.Step.ToString()));
                WriteIndex(json, track.Index, track.Generation);
                break;
        }
    }

    public static void WriteTrackers(Utf8JsonWriter json, IEnumerable<IndexTracker> trackers)
    {
        json.WriteStartArray("trackers");
        foreach (var tracker in trackers)
        {
            json.WriteStartObject();
            WriteIndex(json, tracker.Index, tracker.Generation);
            json.WriteBoolean("complete", tracker.IsComplete);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void WriteLeases(Utf8JsonWriter json, IEnumerable<LeaseId> leases)
    {
        json.WriteStartArray("leases");
        foreach (var lease in leases)
        {
            json.WriteNumberValue(lease.Value);
        }

        json.WriteEndArray();
    }

    public static void WriteShards(Utf8JsonWriter json, IEnumerable<int> participants)
    {
        json.WriteStartArray("participants");
        foreach (var shard in participants)
        {
            json.WriteNumberValue(shard);
        }

        json.WriteEndArray();
    }

    private static void WritePatch(Utf8JsonWriter json, PatchOperation patch)
    {
        if (!patch.Lease.IsNone)
        {
            json.WriteNumber("lease", patch.Lease.Value);
        }

        json.WriteNumber("baseRevision", patch.Base.Value);
        json.WriteNumber("length", patch.Length);
        json.WriteString("hash", $"{patch.Hash:x16}");
        JsonLine.WriteBytes(json, "delta", patch.Delta.Span);
    }

    private static void WriteIndex(Utf8JsonWriter json, TrackedIndex index, Revision generation)
    {
        json.WriteString("indexPrefix", index.IndexPrefix);
        json.WriteString("statePrefix", index.StatePrefix);
        json.WriteString("stateSuffix", index.StateSuffix);
        json.WriteNumber("generation", generation.Value);
    }

    private static void WriteCompares(Utf8JsonWriter json, BatchOperation batch)
    {
        json.WriteStartArray("if");
        foreach (var compare in batch.If)
        {
            json.WriteStartObject();
            JsonLine.WriteBytes(json, "key", compare.Key.Span);
            json.WriteString("target", JsonNamingPolicy.CamelCase.ConvertName(compare.Target.ToString()));
            json.WriteString("relation", JsonNamingPolicy.CamelCase.ConvertName(compare.Relation.ToString()));
            if (compare.Target == CompareTarget.Value)
            {
                JsonLine.WriteBytes(json, "value", compare.Value.Span);
            }
            else
            {
                json.WriteNumber("number", compare.Number);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteSteps(Utf8JsonWriter json, string name, IEnumerable<WriteOperation> steps)
    {
        json.WriteStartArray(name);
        foreach (var step in steps)
        {
            json.WriteStartObject();
            json.WriteString("op", NameOf(step));
            JsonLine.WriteBytes(json, "key", step.Key.Span);
            WriteBody(json, step);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}

using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using MultiDc.Client;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Output;

/// <summary>For people and pipes: values on standard output, everything that went wrong on standard error.</summary>
internal sealed class PlainResultWriter(TextWriter output, TextWriter error, bool isVerbose = false, int? width = null) : IResultWriter
{
    public void Read(string key, ReadResult result, SessionToken? token, Stream? raw)
    {
        switch (result)
        {
            case ReadServed { Entry: { } entry } when raw is not null:
                raw.Write(entry.Value.Span);
                raw.Flush();
                break;
            case ReadServed { Entry: { } entry }:
                // Scripts take this for the value, so it is not escaped.
                output.WriteLine(Utf8.IsValid(entry.Value.Span) ? Encoding.UTF8.GetString(entry.Value.Span) : Shown.Of(entry.Value.Span));
                break;
            case ReadServed:
                error.WriteLine($"there is no key {Shown.Quoted(key)}");
                break;
            case ReadRejected rejected:
                Refused(rejected.Reason, rejected.Detail);
                break;
        }

        if (isVerbose && result is ReadServed served)
        {
            error.WriteLine($"served by {served.Datacenter}, level {JsonNamingPolicy.CamelCase.ConvertName(served.Level.ToString())}, revision {served.Revision}, {(served.Staleness is { } age ? $"at most {age.TotalMilliseconds:0.###} ms old" : "of unknown age")}");
        }

        Session(token);
    }

    public void Write(string key, WriteResult result, SessionToken? token)
    {
        switch (result)
        {
            case AppliedNumber number:
                output.WriteLine(number.Number);
                break;
            case Applied applied:
                output.WriteLine($"applied at revision {applied.Revision}");
                break;
            default:
                error.WriteLine(Outcomes.Describe(result));
                break;
        }

        Session(token);
    }

    public void Batch(BatchOperation batch, WriteResult result, SessionToken? token)
    {
        if (result is not AppliedBatch applied)
        {
            Write("", result, token);
            return;
        }

        output.WriteLine($"{(applied.Succeeded ? "then" : "else")}\tapplied at revision {applied.Revision}");
        foreach (var (operation, step) in (applied.Succeeded ? batch.Then : batch.Else).Zip(applied.Results))
        {
            // An absent key has no third column, where an empty value has an empty one.
            output.WriteLine($"{CommandOutcomes.NameOf(operation)}\t{Shown.Of(operation.Key.Span)}"
                + (step.Entry is { } entry ? $"\t{Shown.Of(entry.Value.Span)}" : step.Number is { } number ? $"\t{number}" : ""));
        }

        if (!applied.Succeeded && batch.Else.IsEmpty)
        {
            error.WriteLine("a condition does not hold: nothing was changed");
        }

        Session(token);
    }

    public void Deleted(DeletedKeys deleted, SessionToken? token)
    {
        output.WriteLine($"{Counted.Of(deleted.Count, "key")} deleted");
        if (deleted.Failure is var (key, result))
        {
            error.WriteLine($"key {Shown.Quoted(key.Span)} was not deleted: {Outcomes.Describe(result)}");
        }
        else if (deleted.Refusal is { } refusal)
        {
            Refused(refusal.Reason, refusal.Detail);
        }

        Session(token);
    }

    public void Entry(KeyValueEntry entry) => output.WriteLine($"{Shown.Of(entry.Key.Span)}\t{Shown.Of(entry.Value.Span)}");

    public void Watched(WatchBatch batch)
    {
        foreach (var change in batch.Events)
        {
            output.WriteLine(change.Entry is { } entry
                ? $"{batch.Revision}\tput\t{Shown.Of(change.Key.Span)}\t{Shown.Of(entry.Value.Span)}"
                : $"{batch.Revision}\tdelete\t{Shown.Of(change.Key.Span)}");
        }
    }

    public void WatchEnded(WatchToken? token)
    {
        if (token is not null)
        {
            error.WriteLine($"go on with --from {token}");
        }
    }

    public void WatchCompacted(WatchCompactedException exception) => error.WriteLine($"compacted: {exception.Message}");

    public void ScanStopped(ScanToken? token)
    {
        if (token is not null)
        {
            error.WriteLine($"go on with --token {token}");
        }
    }

    public void SnapshotEnded(WatchToken token) => error.WriteLine($"watch later changes with --from {token}");

    public void ScanRefused(RejectionReason reason, string detail) => Refused(reason, detail);

    public void Status(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, SystemSecurity security, StatusVerdict? verdict = null)
    {
        output.WriteLine(ring is null ? "ring: unknown, because no datacenter returned it" : $"ring: version {ring.Version.Value}");
        foreach (var member in ring?.Members ?? [])
        {
            output.WriteLine($"silo {member.Silo}: datacenter {member.Datacenter}, weight {member.Weight}");
        }

        foreach (var keyspace in ring?.Keyspaces ?? [])
        {
            output.WriteLine(
                $"keyspace {keyspace.Name}: {(keyspace.HasRegisters ? "registers" : $"{keyspace.ShardCount} shards")} in "
                + string.Join(", ", keyspace.Datacenters.Select(d => Replicas(keyspace, d))) + DescribeRebuild(keyspace)
                + (keyspace.Witnesses.IsDefaultOrEmpty ? "" : $", witness {string.Join(", ", keyspace.Witnesses)}"));
        }

        TextTable.Write(
            output,
            width,
            ["REPLICA", "STATE", "ROLE", "TERM", "LEADER", "COMMIT", "APPLIED", "LAST", "SILO", "DETAIL"],
            [.. replicas.Select(r => new[]
            {
                r.Replica, r.State, AcceptorStatus.Of(ring, r) is { } acceptor ? $"Acceptor of {acceptor.Keyspace.Name}" : r.Role,
                r.Term.ToString(), r.LeaderPlace?.ToString() ?? "", r.CommitIndex.ToString(), r.AppliedIndex.ToString(),
                r.LastIndex.ToString(), r.Silo, r.Detail,
            })]);

        // A leader's report is a moment older than the indexes that give the verdict.
        foreach (var line in CatchUpText.Lines(verdict is { IsSafe: true } ? [] : replicas))
        {
            output.WriteLine(line);
        }

        foreach (var slow in verdict?.Slow ?? [])
        {
            output.WriteLine(slow.Describe());
        }

        if (SlowSilos.DescribeSlowDisks(replicas) is { } disks)
        {
            output.WriteLine(disks);
        }

        foreach (var keyspace in (ring?.Keyspaces ?? []).Where(static one => one.IsRestoring))
        {
            output.WriteLine($"keyspace {keyspace.Name} {RestoreText.Describe(keyspace)}");
        }

        if (verdict is not null)
        {
            output.WriteLine($"verdict: {verdict}");
        }

        foreach (var (datacenter, reason) in security.Open)
        {
            output.WriteLine($"datacenter {datacenter} is insecure: {reason}");
        }

        WriteDifference("Access:Mode", security.Silos, static silo => silo.Access);
        WriteDifference("Tls:Mode", security.Silos, static silo => silo.TlsMode);
    }

    private void WriteDifference(string setting, IReadOnlyList<SiloSecurity> silos, Func<SiloSecurity, string> valueOf)
    {
        var values = silos.GroupBy(valueOf).ToArray();
        if (values.Length > 1)
        {
            var each = values.Select(static value => $"{value.Key} on {string.Join(", ", value.Select(static silo => silo.Silo))}");
            output.WriteLine($"silos differ in MultiDc:{setting}: {string.Join("; ", each)}");
        }
    }

    public void Keyspaces(IReadOnlyList<KeyspaceDescriptor> keyspaces) => TextTable.Write(
        output,
        width,
        ["KEYSPACE", "SHARDS", "BY", "DATACENTERS", "LEADERS", "READ", "MAX VALUE", "MAX SHARD", "SURVIVES",
            .. IfAnyHasTransactions(keyspaces, "TRANSACTIONS"), .. IfAnyHasFollowerCommits(keyspaces, "FOLLOWER COMMITS"),
            .. IfAnyIsOfOrleans(keyspaces, "PURPOSE"), "SPLIT AT"],
        [.. keyspaces.Select(string[] (k) =>
        [
            k.Name,
            k.HasRegisters ? "-" : k.ShardCount.ToString(),
            k.HasRegisters ? "registers" : k.Partitioning == Partitioning.Hash ? "hash" : "range",
            string.Join(", ", k.Datacenters.Select(d => k.FullDatacenters.Contains(d) ? Replicas(k, d) : $"{d} (witness)"))
                + DescribeRebuild(k) + (k.IsRestoring ? " (being restored)" : ""),
            k.PreferredLeaders.IsDefaultOrEmpty ? LeaderPolicies.NameOf(k.LeaderPolicy) ?? "-" : string.Join(", ", k.PreferredLeaders),
            (k.ReadDefault ?? new(ReadLevelKind.Linearizable)).ToString(),
            (k.MaxValueBytes ?? (k.HasRegisters ? RegisterLimits.MaxValueBytes : KeyLimits.MaxValueBytes)).ToString(),
            k.MaxShardBytes?.ToString() ?? "-",
            k.Survives is { } goal ? JsonNamingPolicy.CamelCase.ConvertName(goal.ToString()) : "-",
            .. IfAnyHasTransactions(keyspaces, k.HasTransactions ? "on" : "off"),
            .. IfAnyHasFollowerCommits(keyspaces, k.HasFollowerCommits ? "on" : "off"),
            .. IfAnyIsOfOrleans(keyspaces, KeyspacePurposes.NameOf(k.Purpose) ?? "-"),
            k.SplitAtBytes is { } splitAt ? ByteCount.Describe(splitAt)
                : k.SplitPoints.IsDefaultOrEmpty ? "" : string.Join(", ", k.SplitPoints.Select(static split => Shown.Of(split.Span))),
        ])]);

    // The table is wide already, and scripts may count its columns.
    private static string[] IfAnyHasTransactions(IReadOnlyList<KeyspaceDescriptor> keyspaces, string cell) =>
        keyspaces.Any(static keyspace => keyspace.HasTransactions) ? [cell] : [];

    private static string[] IfAnyHasFollowerCommits(IReadOnlyList<KeyspaceDescriptor> keyspaces, string cell) =>
        keyspaces.Any(static keyspace => keyspace.HasFollowerCommits) ? [cell] : [];

    // The Consul API declares its keyspace without being asked, so that alone adds no column.
    private static string[] IfAnyIsOfOrleans(IReadOnlyList<KeyspaceDescriptor> keyspaces, string cell) =>
        keyspaces.Any(static keyspace => keyspace.Purpose is KeyspacePurpose.Application or KeyspacePurpose.Membership) ? [cell] : [];

    private static string DescribeRebuild(KeyspaceDescriptor keyspace) =>
        keyspace.NextAcceptors is { } next ? $" (being rebuilt in {string.Join(", ", next.Datacenters)})"
        : keyspace.Split is { Phase: SplitPhase.Copying } split ? $" (being split into {split.ShardCount} shards)"
        : "";

    private static string Replicas(KeyspaceDescriptor keyspace, DatacenterId datacenter) =>
        keyspace.IsChangingReplicas && keyspace.Changed.ReplicasIn(datacenter) is var next && next != keyspace.ReplicasIn(datacenter)
            ? $"{datacenter} (becoming {next})"
        : keyspace.ReplicasIn(datacenter) is > 1 and var several ? $"{datacenter} ({several} replicas)"
        : datacenter.Value;

    public void ReplicasAltered(string? keyspace, OperatorReply reply) => Operated(reply, (keyspace, reply.HasChanged) switch
    {
        (null, true) => "the shards of all keyspaces get their new replicas one after the other: see 'multidc keyspace list'",
        (null, false) => "all keyspaces have these replicas already, or are getting them, so nothing was written",
        (_, true) =>
            $"the shards of keyspace {Shown.Quoted(keyspace)} get their new replicas one after the other: see 'multidc keyspace show'",
        _ => $"keyspace {Shown.Quoted(keyspace)} has these replicas already, or is getting them, so nothing was written",
    });

    public void KeyspaceRebuilt(string keyspace, OperatorReply reply) =>
        Operated(reply, $"keyspace {Shown.Quoted(keyspace)} is rebuilt: its new acceptors have all keys");

    public void ReplicasChange(KeyspaceDescriptor keyspace, ReplicaChangeReport report)
    {
        if (report.Failure is { } failure)
        {
            error.WriteLine(Outcomes.Describe(failure));
            return;
        }

        output.WriteLine();
        output.WriteLine($"{keyspace.ShardCount - report.Waiting.Length} of {Counted.Of(keyspace.ShardCount, "shard")} have their new replicas");
        foreach (var waiting in report.Waiting)
        {
            output.WriteLine($"  {keyspace.ShardAt(waiting.Shard)}: {waiting.Detail}");
        }
    }

    public void KeyspaceChanged(string name, WriteResult result) => Write(name, result, null);

    public void KeyspaceDropped(string name, bool isForGood, bool isDropped, WriteResult result)
    {
        if (isDropped && result is Unknown)
        {
            error.WriteLine(CommandOutcomes.DescribeDropped(name));
        }
        else
        {
            Write(name, result, null);
        }

        if (isDropped && !isForGood)
        {
            error.WriteLine(
                $"'multidc keyspace restore {name}' brings it back for {DroppedKeyspace.Hours} hours. Until then, its data need their "
                + $"space on the disks. 'multidc keyspace erase {name}' frees it now");
        }
    }

    public void DroppedKeyspaces(IReadOnlyList<DroppedKeyspace> keyspaces) => TextTable.Write(
        output,
        width,
        ["KEYSPACE", "DROP", "DROPPED AT (UTC)", "HOURS LEFT", "SHARDS"],
        [.. keyspaces.Select(static dropped => new[]
        {
            dropped.Keyspace.Name,
            dropped.DroppedIn.Value.ToString(),
            dropped.DroppedAt.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", System.Globalization.CultureInfo.InvariantCulture),
            dropped.HoursLeft.ToString(),
            dropped.Keyspace.HasRegisters ? "registers" : dropped.Keyspace.ShardCount.ToString(),
        })]);

    public void KeyspaceRestored(string name, OperatorReply reply) =>
        Operated(reply, $"keyspace {Shown.Quoted(name)} is restored. Its shards start within a few seconds");

    public void KeyspaceErased(string name, OperatorReply reply) =>
        Operated(reply, $"the dropped keyspace {Shown.Quoted(name)} cannot be restored any more. The silos erase its data now");

    public void DatacenterAdded(DatacenterId datacenter, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"datacenter {datacenter} is added. Give keyspaces replicas there with 'multidc keyspace alter KEYSPACE --replicas {datacenter}=1'"
        : $"datacenter {datacenter} was added before, so nothing was written");

    public void DatacenterReplaced(DatacenterId datacenter, DatacenterId successor, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"all replicas move from datacenter {datacenter} to {successor}: see 'multidc keyspace list'. When {datacenter} has none, remove "
            + $"it with 'multidc datacenter remove {datacenter}'"
        : $"datacenter {datacenter} has no replicas, or they are already moving, so no move was started. It counts as replaced, so new "
            + "keyspaces get no replicas there");

    public void DatacenterRemoved(DatacenterId datacenter, OperatorReply reply) =>
        Operated(reply, $"datacenter {datacenter} is removed. Stop its silos, if they still run");

    public void Datacenters(IReadOnlyList<ListedDatacenter> datacenters) => TextTable.Write(
        output,
        width,
        ["DATACENTER", "STATE", "SILOS", "KEYSPACES", "ADDED", "GATEWAYS"],
        [.. datacenters.Select(static one => new[]
        {
            one.Name.Value,
            one.IsUp ? "up" : "unreachable",
            one.Silos.ToString(),
            one.Keyspaces.ToString(),
            one.Added is null ? "-" : "yes",
            one.Added is { } added ? string.Join(", ", added.Gateways) : "",
        })]);

    public void SiloForgotten(string silo, ForgetSiloReply reply)
    {
        if (reply.Failure is { } failure)
        {
            error.WriteLine(Outcomes.Describe(failure));
            return;
        }

        var waiting = reply.Replicas == 0 ? "No replica waits for another silo"
            : $"{Counted.Of(reply.Replicas, "replica")} will move to other silos of its datacenter: see 'multidc status'";
        output.WriteLine($"silo {silo} {(reply.WasForgotten ? "was forgotten before, so nothing was written" : "is forgotten")}. {waiting}");
    }

    public void SiloDrained(SiloName silo, bool isLeaving, OperatorReply reply) => Operated(reply, (isLeaving, reply.HasChanged) switch
    {
        (true, true) => $"all replicas leave silo {silo}. {AdviceFor(silo)}",
        (true, false) => $"all replicas leave silo {silo}, as before. {AdviceFor(silo)}",
        (false, true) => $"silo {silo} is no longer drained, and keeps the replicas that it still has",
        (false, false) => $"silo {silo} was not being drained, so nothing was written",
    });

    private static string AdviceFor(SiloName silo) =>
        $"When 'multidc balance' shows that it has none, run 'multidc silo remove {silo}', and stop it";

    public void SiloRemoved(SiloName silo, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"silo {silo} is removed. If it still runs, stop it"
        : $"silo {silo} was removed before, so nothing was written");

    public void ReplicaMoved(ReplicaAddress replica, SiloName silo, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"replica {replica} moves to silo {silo}: see 'multidc balance'"
        : $"replica {replica} is on silo {silo} already, so nothing was written");

    public void Balance(IReadOnlyList<(DatacenterId Datacenter, BalanceReport Report)> reports)
    {
        BalanceText.Write(output, width, [.. reports.Where(static one => one.Report.Failure is null)]);
        foreach (var (datacenter, report) in reports)
        {
            if (report.Failure is { } failure)
            {
                error.WriteLine($"datacenter {datacenter}: {Outcomes.Describe(failure)}");
            }
        }
    }

    public void BalanceChanged(DatacenterId datacenter, bool isOn, OperatorReply reply) => Operated(
        reply,
        $"datacenter {datacenter}: "
        + $"balancing is {(isOn ? "on" : "off")}{(reply.HasChanged ? "" : ", as before")}. "
        + (isOn ? "'multidc balance' shows the progress" : "Replicas move only away from silos that are drained"),
        $"datacenter {datacenter}: ");

    public void RightsChanged(string user, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"the rights of {Shown.Quoted(user)} are changed. All silos know it within a few seconds"
        : $"nothing to change: the rights of {Shown.Quoted(user)} are so already");

    public void Roles(RoleReport report) => AccessText.Write(output, width, report);

    public void Caller(CallerReport report) => AccessText.Write(output, width, report);

    public void TokenCreated(string id, string user, string token, OperatorReply reply)
    {
        Operated(reply, token);
        if (reply.Failure is null)
        {
            error.WriteLine(
                $"token {id} has the permissions of {Shown.Quoted(user)}. All silos know it within a few seconds. Keep it now: "
                + $"nobody can show it again. To end it: multidc access token revoke {id}");
        }
    }

    public void TokenRevoked(string id, OperatorReply reply) => Operated(reply, reply.HasChanged
        ? $"token {id} is revoked. All silos know it within a few seconds"
        : $"there is no token {id}, or it is revoked already. 'multidc access token list' prints the ids");

    public void Tokens(IReadOnlyList<TokenInfo> tokens) => AccessText.Write(output, width, tokens);

    private void Operated(OperatorReply reply, string done, string subject = "")
    {
        if (reply.Failure is { } failure)
        {
            error.WriteLine(subject + Outcomes.Describe(failure));
            return;
        }

        output.WriteLine(done);
        if (reply.Warning is { } warning)
        {
            error.WriteLine($"but {warning}");
        }
    }

    public void Loaded(LoadSummary summary)
    {
        var parts = new List<string> { $"{Counted.Of(summary.Loaded, "row")} loaded" };
        if (summary.Skipped > 0)
        {
            parts.Add($"{Counted.Of(summary.Skipped, "bad line")} skipped{(summary.SkippedLines is { } lines ? $" ({lines})" : "")}");
        }

        AddUnlessZero(summary.LoadedBefore, "loaded before");
        AddUnlessZero(summary.Expired, "expired");
        AddUnlessZero(summary.OfProcesses, "left out as locks or other keys of running processes");
        AddUnlessZero(summary.Rejected, "rejected");
        AddUnlessZero(summary.Unknown, "unknown");
        AddUnlessZero(summary.NotTried, "not tried");
        output.WriteLine($"{string.Join(", ", parts)} in {summary.Elapsed.TotalSeconds:0.0} s");

        void AddUnlessZero(long count, string name)
        {
            if (count > 0)
            {
                parts.Add($"{count} {name}");
            }
        }
    }

    // Without it the next command could not go on in the session.
    private void Session(SessionToken? token)
    {
        if (token is not null)
        {
            error.WriteLine($"session {token}");
        }
    }

    private void Refused(RejectionReason reason, string detail) => error.WriteLine(Outcomes.Describe(reason, detail));
}

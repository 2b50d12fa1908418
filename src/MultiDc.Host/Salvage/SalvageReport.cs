using System.Globalization;
using MultiDc.Backup;
using MultiDc.CommandLine.Output;
using MultiDc.Server.Basics;

namespace MultiDc.Host.Salvage;

/// <summary>Tells up to which entry an assembled backup has each shard, and what it lacks.</summary>
internal sealed class SalvageReport(SalvagePlan plan, BackupManifest backup)
{
    private IEnumerable<ShardLine> Shards => plan.Keyspaces.SelectMany(static keyspace => keyspace.Shards.Select(shard => new ShardLine(
        "shard",
        shard.Shard.ToString(),
        shard.Copy is null,
        shard.Copy?.Replica.Keys.Count,
        shard.Copy?.Replica.LastIndex,
        shard.Copy?.Replica.LastTerm,
        shard.Copy?.Replica.CommitIndex,
        keyspace.Keyspace.Datacenters.FirstOrDefault(one => GroupMembers.TagOf(one).Value == shard.Copy?.Replica.VotedFor).Value,
        shard.Copy?.Replica.Name,
        shard.Copy?.File)));

    public void WriteText(TextWriter output)
    {
        TextTable.Write(output, null, ["SHARD", "KEYS", "LAST ENTRY", "TERM", "COMMITTED", "VOTED FOR", "COPY", "FILE"], [
            .. Shards.Select(static line => new[]
            {
                line.Shard, line.Lost ? "LOST" : Cell(line.Keys), Cell(line.LastIndex), Cell(line.LastTerm), Cell(line.CommitIndex),
                Cell(line.VotedFor), Cell(line.Replica), Cell(line.File),
            })]);
        output.WriteLine();
        foreach (var line in plan.Gaps.Concat(plan.Notes))
        {
            output.WriteLine(line);
        }

        output.WriteLine(
            $"backup {backup.Id}: {Counted.Of(backup.Keys, "key")} of {Counted.Of(backup.Keyspaces.Count, "keyspace")}, "
            + $"{Counted.Of(backup.Access?.Count ?? 0, "role")}{(plan.Gaps.Count > 0 ? ", INCOMPLETE" : "")}");
        output.WriteLine("Writes after the last entry of a shard are lost, even if they were acknowledged");
        if (plan.Keyspaces.Any(static one => one.Keyspace.HasTransactions))
        {
            output.WriteLine("Transactions of the last moments can be torn, also some that are not named above");
        }

        static string Cell(object? value) => value is null ? "-" : Convert.ToString(value, CultureInfo.InvariantCulture)!;
    }

    public void WriteJson(TextWriter output)
    {
        foreach (var line in Shards)
        {
            JsonLine.Write(output, line);
        }

        JsonLine.Write(
            output, new { Type = "backup", Backup = backup.Id, backup.Keys, Roles = backup.Access?.Count ?? 0, plan.Gaps, plan.Notes });
    }

    private sealed record ShardLine(
        string Type, string Shard, bool Lost, long? Keys, ulong? LastIndex, ulong? LastTerm, ulong? CommitIndex, string? VotedFor,
        string? Replica, string? File);
}

using System.Text;
using MultiDc.Backup;
using MultiDc.Host.Salvage;
using MultiDc.Raft.Paxos;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Salvage;

/// <summary>What a backup takes from salvaged acceptors.</summary>
public sealed class SalvagedRegistersTests
{
    private static readonly RingSnapshot Ring =
        RingSnapshot.Empty.WithKeyspace(KeyspaceDescriptor.OfRegisters("flags", [new("a"), new("b"), new("c")]));

    [Fact]
    public void Each_key_gets_the_state_with_the_greatest_ballot_and_deleted_ones_are_left_out()
    {
        var registers = new SalvagedRegisters(100);
        BackupEntry[] rows =
        [
            new("count"u8.ToArray(), "7"u8.ToArray(), 1, 0), Row("a", 2, "new"), Row("a", 1, "old"), Row("b", 1, "old"), Row("b", 9, null),
            Row("c", 3, "only"), new("sealed"u8.ToArray(), Array.Empty<byte>(), 1, 0),
        ];

        Assert.Equal(["a new 102", "c only 103"], registers.Read(rows).Select(static entry =>
            $"{Encoding.UTF8.GetString(entry.Key.Span)} {Encoding.UTF8.GetString(entry.Value!.Value.Span)} {entry.Revision}"));
        Assert.Equal(109UL, registers.LastRevision.Value);
    }

    [Fact]
    public void A_minority_of_acceptors_is_a_gap_and_no_acceptor_becomes_a_keyspace()
    {
        Assert.Empty(PlanOf(Ring, 2).Gaps);
        Assert.Contains("1 of its 3 acceptors survived", PlanOf(Ring, 1).Gaps.Single(), StringComparison.Ordinal);
        Assert.Equal("flags", PlanOf(Ring, 1).Keyspaces.Single().Keyspace.Name);
        Assert.Empty(PlanOf(null, 2).Keyspaces);
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_settings_of_registers_have_their_golden_form() => Assert.Equal(
        """{"format":10,"version":1,"members":[],"keyspaces":[{"name":"flags","shardCount":1,"datacenters":["a","b","c"]"""
            + ""","acceptorGeneration":1}]}""",
        BackupManifest.ToJson(Ring.Keyspaces[0] with { AcceptorGeneration = 7, NextAcceptors = new(9, [new("a")]) }).GetRawText());

    private static SalvagePlan PlanOf(RingSnapshot? ring, int acceptors) => new(new Dictionary<string, SalvagedStore>
    {
        ["file"] = new("multidc", Guid.Empty, [.. Ring.Keyspaces[0].Datacenters.Take(acceptors).Select(static (datacenter, i) =>
            new SalvagedReplica($"multidc.acceptor.{i + 1}~1/0@{datacenter}", SalvagedKind.Copy, 1, 5) { ShardCount = 1 })])
        {
            Ring = ring is null ? null : RingSnapshotJson.Serialize(ring),
        },
    });

    private static BackupEntry Row(string key, ulong round, string? value)
    {
        // The format, the revision, the create revision and the version.
        byte[] stored =
        [
            1, .. BitConverter.GetBytes(100 + round), .. BitConverter.GetBytes(101UL), .. BitConverter.GetBytes(value is null ? 0UL : 1),
            .. Encoding.UTF8.GetBytes(value ?? ""),
        ];
        var row = PaxosCodec.Encode(new Acceptor(new(round, 0), new(round, 0), new(stored, [])));
        return new(Encoding.UTF8.GetBytes($"r{key}"), row, 1, 0);
    }
}

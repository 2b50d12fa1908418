using System.Net;
using MultiDc.Server.Ring.Membership;
using Orleans;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Membership;

/// <summary>What is written to a membership table that has forgotten silos.</summary>
public sealed class MembershipMemoryTests
{
    private static readonly SiloAddress A = Silo(1, 100);
    private static readonly SiloAddress B = Silo(2, 100);
    private static readonly SiloAddress C = Silo(3, 100);

    private readonly MembershipMemory memory = new(A);

    [Fact]
    public void A_table_that_grows_needs_nothing()
    {
        Assert.True(memory.TryRemember(Table(7, Active(A)), 7));
        Assert.True(memory.TryRemember(Table(7, Active(A)), 7));
        Assert.True(memory.TryRemember(Table(9, Active(A), Active(B)), 8));
        Assert.Null(memory.Next(Table(10, Active(A), Active(B)), Nobody));
        Assert.Equal(2, memory.Silos);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(12)]
    public void An_emptied_table_gets_all_active_silos_back_before_its_version_passes_what_any_of_them_has_seen(int version)
    {
        memory.TryRemember(Table(12, Active(A), Active(B), Dead(C)), 12);
        Assert.False(memory.TryRemember(Table(version), 12));

        var repaired = Repair(Table(version));
        Assert.True(repaired.Version.Version > 12);
        Assert.Equal([A, B], repaired.Members.Select(static member => member.Item1.SiloAddress));
        Assert.True(memory.TryRemember(repaired, 12));
    }

    [Fact]
    public void An_older_copy_keeps_what_came_since_then()
    {
        memory.TryRemember(Table(12, Active(A), Active(B)), 12);
        Assert.False(memory.TryRemember(Table(5, Active(A), Active(C)), 12));
        Assert.Equal([A, C, B], Repair(Table(5, Active(A), Active(C))).Members.Select(static member => member.Item1.SiloAddress));
    }

    [Fact]
    public void A_silo_that_is_known_to_be_dead_or_has_a_successor_does_not_come_back()
    {
        memory.TryRemember(Table(12, Active(A), Active(B), Active(C)), 12);
        var successor = Silo(2, 200);
        Assert.Equal([successor, A], Repair(Table(2, Active(successor)), C).Members.Select(static member => member.Item1.SiloAddress));
    }

    [Fact]
    public void A_silo_that_the_table_declares_dead_has_no_say()
    {
        memory.TryRemember(Table(12, Active(A)), 12);
        Assert.Null(memory.Next(Table(3, Dead(A)), Nobody));
        Assert.Null(new MembershipMemory(B).Next(Table(3), Nobody));
    }

    [Fact]
    public void A_table_that_has_outgrown_what_was_known_is_for_Orleans_to_judge()
    {
        memory.TryRemember(Table(12, Active(A)), 12);
        Assert.True(memory.TryRemember(Table(13, Active(B)), 12));
        Assert.Null(memory.Next(Table(13, Active(B)), Nobody));
    }

    private static bool Nobody(SiloAddress silo) => false;

    /// <summary>Writes until nothing more is asked for; each write raises the version by one, as the table demands.</summary>
    private MembershipTableData Repair(MembershipTableData table, params SiloAddress[] dead)
    {
        var whole = false;
        while (memory.Next(table, dead.Contains) is { } write)
        {
            var members = table.Members.ToList();
            var at = members.FindIndex(member => member.Item1.SiloAddress.Equals(write.Entry.SiloAddress));
            Assert.Equal(write.Etag is null, at < 0);
            if (at < 0)
            {
                Assert.False(whole, "no silo comes back after the version was raised for its own sake");
                members.Add(Tuple.Create(write.Entry, "etag"));
            }

            whole |= at >= 0;
            table = new(members, table.Version.Next());
        }

        return table;
    }

    private static SiloAddress Silo(int host, int generation) => SiloAddress.New(new IPEndPoint(IPAddress.Loopback, 1000 + host), generation);

    private static MembershipEntry Active(SiloAddress silo) => new() { SiloAddress = silo, Status = SiloStatus.Active };

    private static MembershipEntry Dead(SiloAddress silo) => new() { SiloAddress = silo, Status = SiloStatus.Dead };

    private static MembershipTableData Table(int version, params MembershipEntry[] entries) =>
        new([.. entries.Select(static entry => Tuple.Create(entry, "etag"))], new TableVersion(version, $"{version}"));
}

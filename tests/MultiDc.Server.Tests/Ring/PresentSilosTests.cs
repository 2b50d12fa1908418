using System.Net;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Ring;

public sealed class PresentSilosTests
{
    private static readonly DatacenterId East = new("east");

    [Fact]
    public void A_new_silo_whose_metadata_is_late_is_not_listed_yet()
    {
        var ring = RingSnapshot.Empty.WithMembersOf(East, [new("a", East, 1) { Protocol = 1 }]);
        Assert.Equal(["a 1"], Members(ring, Silo("a", null), Silo("b", null)));
        Assert.Equal(["a 1", "b 1"], Members(ring, Silo("a", 1), Silo("b", 1)));
    }

    private static string[] Members(RingSnapshot ring, params SiloPlace[] silos) =>
        [.. PresentSilos.ToMembers(silos, ring).Select(static member => $"{member.Silo} {member.Protocol}")];

    private static SiloPlace Silo(string name, int? protocol) =>
        new(SiloAddress.New(new IPEndPoint(IPAddress.Loopback, name[0]), 1), name, East, 1) { Protocol = protocol };
}

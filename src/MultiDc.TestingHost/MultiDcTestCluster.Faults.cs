using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.TestingHost;

/// <summary>The faults of datacenters, and of the network between them.</summary>
public sealed partial class MultiDcTestCluster
{
    /// <summary>
    /// Ends all silos of a datacenter at once, as a power failure does. See <see cref="TestSilo.CrashAsync"/>. The task ends when the other
    /// silos have declared them dead, so that grains can be called again. To see the seconds before that, await it later.
    /// </summary>
    public async Task KillAsync(string datacenter)
    {
        await Task.WhenAll([.. ApplicationSilosOf(datacenter).Select(static silo => silo.KillAsync()), KillAsync(SilosOf(datacenter))]);
        await WaitAsync(
            $"the silos of {datacenter} are declared dead",
            () => Task.FromResult(Silos.Where(silo => silo.IsUp && BelievesIn(silo)).ToArray()),
            static unaware => unaware.Length == 0,
            static unaware => $"not by {string.Join<TestSilo>(", ", unaware)}");

        bool BelievesIn(TestSilo silo) => silo.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Any(member => member.Status != SiloStatus.Dead
                && SilosOf(datacenter).Any(killed => !killed.IsUp && killed.SiloPort == member.SiloAddress.Endpoint.Port));
    }

    /// <summary>
    /// Starts the silos of a datacenter that are down, with their disks. Their replicas catch up afterwards. Call
    /// <see cref="WaitUntilAllRunAsync"/> before you kill another datacenter.
    /// </summary>
    public Task RestartAsync(string datacenter) => Task.WhenAll(
        SilosOf(datacenter).Where(static silo => !silo.IsUp).Select(static silo => silo.StartAsync())
            .Concat(ApplicationSilosOf(datacenter).Select(static silo => silo.StartAsync())));

    /// <summary>
    /// Loses all of MultiDc's messages between two datacenters, until <see cref="Heal"/>. That includes the calls of
    /// <see cref="ClientIn"/> and of the silos' own clients. Orleans' membership and the calls to your grains still get through, except
    /// those between the clusters of a <see cref="TestApplication"/>.
    /// </summary>
    public void Cut(string one, string other) => Network.Cut(IdOf(one), IdOf(other));

    /// <summary>Cuts a datacenter off from all others. See <see cref="Cut"/>.</summary>
    public void Isolate(string datacenter)
    {
        var isolated = IdOf(datacenter);
        foreach (var other in Options.Datacenters.Select(IdOf))
        {
            Network.Cut(isolated, other);
        }
    }

    /// <summary>Delays the messages that <see cref="Cut"/> would lose, in both directions, until <see cref="Heal"/>.</summary>
    /// <param name="one">A datacenter.</param>
    /// <param name="other">Another one.</param>
    /// <param name="oneWay">The delay of each message, from zero to a minute. A round trip takes twice as long.</param>
    public void Delay(string one, string other, TimeSpan oneWay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(oneWay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(oneWay, TimeSpan.FromMinutes(1));
        Network.Delay(IdOf(one), IdOf(other), oneWay);
    }

    /// <summary>Ends all cuts and delays.</summary>
    public void Heal() => Network.Heal();

    private TestSilo[] SilosOf(string datacenter) => [.. Silos.Where(silo => silo.Datacenter == IdOf(datacenter))];

    // All lose their power first, so that none of them reacts to the end of another.
    private static Task KillAsync(IEnumerable<TestSilo> silos)
    {
        TestSilo[] running = [.. silos.Where(static silo => silo.IsUp)];
        Array.ForEach(running, static silo => silo.CutPower());
        return Task.WhenAll(running.Select(static silo => silo.CrashAsync()));
    }
}

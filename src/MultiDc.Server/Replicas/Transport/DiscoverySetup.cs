using MultiDc.Routing;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>What <see cref="SiloDiscovery"/> needs from the rest of the silo.</summary>
/// <param name="Period">See <see cref="Periods.Discovery"/>.</param>
/// <param name="Gate">Checks proofs of the silo key.</param>
/// <param name="ReadIdentity">Returns the identity of this silo's system, or zero while it is not known.</param>
/// <param name="ProbeAsync">
/// Asks who is at an address, without an Orleans client and without the credential. Throws unless it is a silo of the datacenter's cluster.
/// </param>
internal sealed record DiscoverySetup(
    TimeSpan Period, SiloAuthenticator Gate, Func<ulong> ReadIdentity,
    Func<DatacenterOptions, SiloGateway, CancellationToken, Task> ProbeAsync);

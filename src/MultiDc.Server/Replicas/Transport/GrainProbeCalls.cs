using System.Collections.Immutable;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>Sends a probe as a call to one replica's grain, which answers for its whole silo. So Orleans finds the silo.</summary>
internal sealed class GrainProbeCalls(IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time) : IProbeCalls
{
    // Reads do not wait this long: the next heartbeat confirms them.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    public Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions) =>
        links.TryGetLink(via.Datacenter, out var link) && link.TryGetGrain<IReplicaPeerGrain>(via.ToString(), out var peer)
            ? peer.ProbeAsync([.. questions.Select(static question => question.Stamp)], gate.Own).WaitAsync(Timeout, time, link.Lost)
            : throw new InvalidOperationException($"datacenter {via.Datacenter} is not connected");
}

using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>Asks the silos of a cluster to which system they belong, and remembers the answer.</summary>
/// <param name="clusterId">The expected system. Null: any.</param>
/// <param name="chosen">The system that this client already uses. Null in a silo.</param>
internal sealed class SystemProbe(string? clusterId, ChosenSystem? chosen)
{
    private volatile SystemDescription? told;

    /// <summary>The system. Null if the silos have not reported it yet, or if this program must not use them.</summary>
    public SystemDescription? Told => told;

    /// <summary>Asks.</summary>
    /// <returns>The problem. Null if there is none, as far as the silos report.</returns>
    /// <exception cref="Exception">They did not answer.</exception>
    public async Task<LinkTrouble?> AskAsync(
        GrainReferences grains, string key, TimeSpan patience, TimeProvider time, CancellationToken cancellationToken)
    {
        ISystemGrain grain;
        try
        {
            grain = grains.Get<ISystemGrain>(key);
        }
        catch (ArgumentException)
        {
            // The cluster has MultiDc's ping, but cannot report a protocol.
            told = null;
            return FindOtherRelease(protocol: 0, minimum: 0);
        }

        var description = await grain.DescribeAsync().WaitAsync(patience, time, cancellationToken).ConfigureAwait(false);
        var trouble = FindTrouble(description);
        told = trouble is null ? description : null;
        return trouble;
    }

    internal LinkTrouble? FindTrouble(SystemDescription description)
    {
        if (clusterId is not null && description.ClusterId != clusterId)
        {
            return LinkTrouble.OtherSystem(description.ClusterId, clusterId);
        }

        if (FindOtherRelease(description.Protocol, description.MinProtocol) is { } otherRelease)
        {
            return otherRelease;
        }

        return chosen?.Admits(description.Identity) == false ? LinkTrouble.SecondSystem(description.ClusterId) : null;
    }

    private static LinkTrouble? FindOtherRelease(int protocol, int minimum) =>
        SiloProtocol.FindRefusal("its silo", protocol, minimum) is { } refusal ? LinkTrouble.OtherRelease(refusal) : null;
}

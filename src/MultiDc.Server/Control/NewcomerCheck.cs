using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>Looks at a datacenter before it is added.</summary>
internal interface INewcomerCheck
{
    /// <summary>Describes why the datacenter cannot be added. Null if it can.</summary>
    Task<string?> FindProblemAsync(RingDatacenter datacenter);
}

/// <summary>
/// Connects to a datacenter that is to be added. Its silos must belong to this system, and know its other datacenters. They must also prove
/// that they have the silos' key, because this system's silos will send them their credential.
/// </summary>
internal sealed class NewcomerCheck(DatacenterLinks links, SiloAuthenticator gate, TimeProvider time) : INewcomerCheck
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the datacenter may take. Clients wait for an answer for 10 seconds.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(7);

    public async Task<string?> FindProblemAsync(RingDatacenter datacenter)
    {
        // Whoever answers there is a stranger still, and must not see the ticket of the administrator who adds it.
        RequestContext.Clear();
        var begunAt = time.GetTimestamp();
        await using var link = links.Connect(DatacenterFollower.OptionsOf(datacenter));
        while (!link.IsUp)
        {
            if (link.Refusal is { } refusal)
            {
                return $"datacenter '{datacenter.Name}' at {string.Join(", ", datacenter.Gateways)}: {refusal}";
            }

            if (time.GetElapsedTime(begunAt) >= Patience)
            {
                return $"no silo of datacenter '{datacenter.Name}' answers at {string.Join(", ", datacenter.Gateways)}"
                    + (link.Trouble is { } trouble ? $": {trouble}" : "");
            }

            await Task.Delay(PollPeriod, time);
        }

        if (link.System is not { } system)
        {
            return $"the silos of datacenter '{datacenter.Name}' have not described their system yet. Try again";
        }

        var unknown = links.FoundingDatacenters.Append(datacenter.Name).Except(system.Datacenters).ToArray();
        if (unknown.Length > 0)
        {
            return $"the silos of datacenter '{datacenter.Name}' do not know {string.Join(", ", unknown)}. "
                + "List all datacenters in their configuration (MultiDc:Datacenters)";
        }

        return await HasKeyAsync(link, datacenter.Name, Patience - time.GetElapsedTime(begunAt)) ? null
            : $"the silos of datacenter '{datacenter.Name}' did not prove that they have the same MultiDc:SiloKey "
                + $"as those of {links.Local}";
    }

    private async Task<bool> HasKeyAsync(RemoteClusterLink link, DatacenterId datacenter, TimeSpan patience)
    {
        var challenge = Guid.NewGuid();
        try
        {
            return link.TryGetGrain<IHomeRegisterGrain>(datacenter.Value, out var there)
                && gate.IsProof(
                    await there.ProveAsync(challenge).WaitAsync(patience > PollPeriod ? patience : PollPeriod, time),
                    datacenter,
                    challenge);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // It does not answer, or has another name.
            return false;
        }
    }
}

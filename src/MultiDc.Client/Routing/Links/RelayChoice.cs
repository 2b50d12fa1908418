namespace MultiDc.Routing.Links;

/// <summary>A datacenter that forwards a client's calls.</summary>
/// <param name="Link">The client's link to it.</param>
/// <param name="IsSteady">True if neither that link nor the relay's own link to the target keeps stalling.</param>
internal readonly record struct Relay(IDatacenterLink Link, bool IsSteady);

/// <summary>Chooses the datacenter through which a client reaches another one.</summary>
internal static class RelayChoice
{
    /// <summary>Prefers a steady route, then the local datacenter, and then the nearest. Null if nobody reaches the target.</summary>
    public static Relay? Find(IEnumerable<IDatacenterLink> links, DatacenterId target, DatacenterId local)
    {
        Relay? best = null;
        foreach (var link in links)
        {
            if (link.Datacenter == target || !link.IsUp || link.System is not { } system || !system.Reached.Contains(target))
            {
                continue;
            }

            var relay = new Relay(link, link.IsSteady && system.Unsteady?.Contains(target) != true);
            if (best is not { } other || IsBetter(relay, other, local))
            {
                best = relay;
            }
        }

        return best;
    }

    private static bool IsBetter(Relay one, Relay other, DatacenterId local)
    {
        if (one.IsSteady != other.IsSteady)
        {
            return one.IsSteady;
        }

        return one.Link.Datacenter == local || (other.Link.Datacenter != local && one.Link.RoundTripTime < other.Link.RoundTripTime);
    }
}

using MultiDc.Grains;

namespace MultiDc.Client.Integrations;

/// <summary>Asks MultiDc who a client is.</summary>
internal static class Callers
{
    /// <summary>The client's user and permissions. Null for a client without connections.</summary>
    /// <exception cref="MultiDcException">No datacenter answers.</exception>
    public static async Task<CallerReport?> DescribeAsync(IMultiDcClient client, CancellationToken cancellationToken)
    {
        if (client.Links is not { } links)
        {
            return null;
        }

        var cause = "no datacenter is connected";
        foreach (var datacenter in links.Datacenters.OrderBy(one => one != links.Local))
        {
            if (links.TryGetLink(datacenter, out var link) && link.IsUp && link.TryGetGrain<IAccessGrain>(datacenter.Value, out var grain))
            {
                try
                {
                    return await grain.DescribeCallerAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
                }
                catch (Exception exception) when (exception is TimeoutException or OrleansException)
                {
                    cause = exception.Message;
                }
            }
        }

        throw new MultiDcRejectedException(RejectionReason.Unavailable, $"the user's permissions cannot be read: {cause}");
    }
}

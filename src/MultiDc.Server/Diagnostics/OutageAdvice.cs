namespace MultiDc.Server.Diagnostics;

/// <summary>What operators can do about a datacenter or silos that do not answer. Pure.</summary>
internal static class OutageAdvice
{
    private const int NamedSilos = 3;

    public static IEnumerable<string> For(DatacenterPicture datacenter, IEnumerable<LostSilo> lost, ServiceState state)
    {
        if (datacenter.Report is not null)
        {
            foreach (var name in lost.Take(NamedSilos).Select(static silo => silo.Name))
            {
                var full = name.StartsWith($"{datacenter.Name}/", StringComparison.Ordinal) ? name : $"{datacenter.Name}/{name}";
                yield return $"Start silo {name} again. If its disk is lost permanently, run `multidc silo forget {full} --lost`.";
            }

            yield break;
        }

        yield return $"Start the silos of {datacenter.Name} again with their disks, or repair the network. They catch up automatically.";
        if (state == ServiceState.Down)
        {
            yield return "Shards without a majority wait. No acknowledged write is lost while their disks exist.";
            yield return "If a majority is lost permanently, salvage the stores that are left: see `multidc store salvage --help`.";
            yield break;
        }

        if (state == ServiceState.NoReserve)
        {
            yield return "Until then, stop no silo in the other datacenters.";
        }

        yield return "If it is lost permanently, add another datacenter in its place: see `multidc datacenter add --help`.";
    }
}

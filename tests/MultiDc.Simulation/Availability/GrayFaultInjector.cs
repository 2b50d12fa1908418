namespace MultiDc.Simulation.Availability;

/// <summary>Switches the fault of a run on and off.</summary>
internal sealed class GrayFaultInjector(AvailabilityWorld world)
{
    private readonly GrayFault fault = world.Plan.Fault;
    private Action? mend;

    public async Task RunAsync(TimeSpan end)
    {
        while (world.Now < end)
        {
            Begin();
            await WaitAsync(fault.Rhythm?.On);
            world.Log.Tell($"FAULT ends");
            mend?.Invoke();
            mend = null;
            await WaitAsync(fault.Rhythm?.Off);
        }

        Task WaitAsync(TimeSpan? time) => world.WaitUntilAsync(world.Now + time < end ? world.Now + time!.Value : end);
    }

    private void Begin()
    {
        world.Log.Tell($"FAULT begins");
        if (fault.Kind <= GrayFaultKind.Paused)
        {
            foreach (var silo in world.Silos.Where(silo => IsSick(silo.Machine.Site) && (!fault.HitsOneSilo || silo.Number == 0)))
            {
                Harm(silo);
            }
        }
        else if (fault.Kind is GrayFaultKind.IncomingHang or GrayFaultKind.ClientsCut)
        {
            world.Blocks = (from, to) =>
                IsSick(to.Site) && !IsSick(from.Site) && (from.IsClient || fault.Kind == GrayFaultKind.IncomingHang);
            mend += () => world.Blocks = null;
        }
        else
        {
            var sites = Enumerable.Range(0, world.Plan.Layout.Datacenters.Length).ToArray();
            foreach (var route in from one in sites from other in sites where IsHit(one, other) select world.RouteOf(one, other))
            {
                Harm(route);
            }
        }
    }

    private bool IsSick(int site) => fault.Site is null || fault.Site == site;

    private bool IsHit(int from, int to)
    {
        var partner = fault.Site == 0 ? 1 : 0;
        return from != to && (IsSick(from) || IsSick(to)) && (fault.Kind != GrayFaultKind.OneLinkCut || from == partner || to == partner);
    }

    private void Harm(Silo silo)
    {
        switch (fault.Kind)
        {
            case GrayFaultKind.Killed:
                silo.Machine.Kill();
                break;
            case GrayFaultKind.FullDisk:
                silo.Disk.Device.IsFull = true;
                break;
            case GrayFaultKind.HungDisk:
                mend += silo.Disk.Device.Hold().Dispose;
                break;
            case GrayFaultKind.SlowDisk:
                silo.Disk.AddedDelay = fault.Size;
                mend += () => silo.Disk.AddedDelay = TimeSpan.Zero;
                break;
            case GrayFaultKind.NarrowDisk:
                silo.Disk.BytesPerSecond = fault.BytesPerSecond;
                mend += () => silo.Disk.BytesPerSecond = double.PositiveInfinity;
                break;
            case GrayFaultKind.Paused:
                silo.Machine.Pause();
                mend += silo.Machine.Resume;
                break;
        }
    }

    private void Harm(Route route)
    {
        switch (fault.Kind)
        {
            case GrayFaultKind.SlowLinks:
                route.Link.AddedDelay = fault.Size / 2;
                mend += () => route.Link.AddedDelay = TimeSpan.Zero;
                break;
            case GrayFaultKind.NarrowLinks:
                route.BytesPerSecond = fault.BytesPerSecond;
                mend += () => route.BytesPerSecond = null;
                break;
            case GrayFaultKind.LossyLinks:
                route.Link.AddedLoss = fault.Loss;
                mend += () => route.Link.AddedLoss = 0;
                break;
            case GrayFaultKind.CutLinks or GrayFaultKind.OneLinkCut:
                route.Link.Cut();
                mend += route.Link.Mend;
                break;
        }
    }
}

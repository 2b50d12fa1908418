using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>Reads the ring, changes it and writes it back. The function returns the same ring if it changes nothing.</summary>
internal delegate Task<WriteResult> RingChange(Func<RingSnapshot, RingSnapshot> change);

/// <summary>
/// Adds datacenters to the running system, and removes them again. It writes nothing if anything is missing. All silos then follow the ring
/// (<see cref="DatacenterFollower"/>).
/// </summary>
/// <param name="links">Knows the datacenters of the configuration.</param>
/// <param name="gate">Knows whether there is a key.</param>
/// <param name="newcomers">Looks at a datacenter before it is added.</param>
internal sealed class DatacenterOrders(IDatacenterLinks links, SiloAuthenticator gate, INewcomerCheck newcomers)
{
    private const int MaxGateways = 64;

    /// <summary>Adds a datacenter. Changes nothing if it was added before, with the same gateways and Orleans ids.</summary>
    public async Task<OperatorReply> AddAsync(RingDatacenter datacenter, RingChange change)
    {
        if (DescribeProblem(datacenter) is { } problem)
        {
            return Refuse(RejectionReason.InvalidArgument, problem);
        }

        if (!gate.HasKey)
        {
            return Refuse(
                RejectionReason.PreconditionFailed,
                "the silos have no MultiDc:SiloKey, so they cannot recognize those of another datacenter. "
                + "Give all silos the same key first");
        }

        var ring = RingSnapshot.Empty;
        if (await change(now => ring = now) is not Applied and var notRead)
        {
            return new(notRead, false);
        }

        return ring.AddedDatacenters.Contains(datacenter) ? new(null, false)
            : (FindObstacle(ring, datacenter) ?? await newcomers.FindProblemAsync(datacenter)) is { } obstacle
                ? Refuse(RejectionReason.PreconditionFailed, obstacle)
            : await ChangeAsync(change, now =>
                FindObstacle(now, datacenter) is { } late ? throw new ArgumentException(late) : now.WithDatacenter(datacenter));
    }

    /// <inheritdoc cref="SiloAuthenticator.Prove"/>
    public ReadOnlyMemory<byte> Prove(Guid challenge) => gate.Prove(links.Local, challenge);

    /// <summary>Removes a datacenter that has no replicas any more, and is not in the configuration.</summary>
    public Task<OperatorReply> RemoveAsync(DatacenterId datacenter, RingChange change) =>
        datacenter == links.Local ? Task.FromResult(Refuse(
            RejectionReason.PreconditionFailed, $"datacenter '{datacenter}' cannot remove itself. Send the request to another one"))
        : links.FoundingDatacenters.Contains(datacenter) ? Task.FromResult(Refuse(
            RejectionReason.PreconditionFailed,
            $"datacenter '{datacenter}' is in the configuration of the other silos. Stop its silos, take it out of MultiDc:Datacenters of "
            + "the others, restart these one by one, and try again"))
        : ChangeAsync(change, now => now.WithoutDatacenter(datacenter));

    /// <summary>
    /// Returns the ring if it has all these datacenters. The connections follow the ring a little later, so one of them may just have been
    /// removed.
    /// </summary>
    /// <exception cref="ArgumentException">One is missing.</exception>
    public RingSnapshot Require(RingSnapshot ring, IEnumerable<DatacenterId> datacenters) =>
        datacenters.FirstOrDefault(one => !links.FoundingDatacenters.Contains(one) && ring.AddedDatacenters.All(added => added.Name != one))
            is { Value: not null } missing ? throw new ArgumentException($"there is no datacenter '{missing}' any more") : ring;

    private string? FindObstacle(RingSnapshot ring, RingDatacenter datacenter)
    {
        if (datacenter.Name == links.Local)
        {
            return $"datacenter '{datacenter.Name}' cannot add itself. Send the request to a datacenter that belongs to the system";
        }

        if (links.FoundingDatacenters.Contains(datacenter.Name))
        {
            return $"datacenter '{datacenter.Name}' is in the silos' configuration (MultiDc:Datacenters) already";
        }

        if (ring.AddedDatacenters.FirstOrDefault(added => added.Name == datacenter.Name) is { } present)
        {
            return $"there is a datacenter '{present.Name}' already, with gateways {string.Join(", ", present.Gateways)}. "
                + "Remove it first, or choose another name";
        }

        return null;
    }

    private static string? DescribeProblem(RingDatacenter datacenter)
    {
        var options = new MultiDcTopologyOptions
        {
            Datacenter = datacenter.Name.Value,
            Datacenters = [DatacenterFollower.OptionsOf(datacenter)],
        };
        return datacenter.Gateways.IsDefaultOrEmpty ? $"datacenter '{datacenter.Name}' needs a gateway, as host:port"
            : datacenter.Gateways.Length > MaxGateways ? $"{datacenter.Gateways.Length} gateways; 1 to {MaxGateways} are allowed"
            : datacenter.OrleansClusterId == "" || datacenter.OrleansServiceId == "" ? "an Orleans id is empty"
            : TopologyValidation.Problems(options).FirstOrDefault();
    }

    private static async Task<OperatorReply> ChangeAsync(RingChange change, Func<RingSnapshot, RingSnapshot> next)
    {
        var hasChanged = false;
        try
        {
            var written = await change(now =>
            {
                var after = next(now);
                hasChanged = after.Version != now.Version;
                return after;
            });
            return written is Applied ? new(null, hasChanged) : new(written, false);
        }
        catch (KeyNotFoundException exception)
        {
            return Refuse(RejectionReason.UnknownDatacenter, exception.Message);
        }
        catch (ArgumentException exception)
        {
            return Refuse(RejectionReason.PreconditionFailed, exception.Message);
        }
    }

    private static OperatorReply Refuse(RejectionReason reason, string detail) => new(new Rejected(reason, detail), false);
}

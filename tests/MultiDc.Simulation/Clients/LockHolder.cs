using System.Text;
using MultiDc.Grains;

namespace MultiDc.Simulation;

/// <summary>
/// Contends for a lock as <c>MultiDcLocks</c> does: a lease, a key that is bound to it, a token that fences. It writes what the lock
/// protects under its guard, looks at no clock before it does, and often comes back long after it has lost the lock.
/// </summary>
internal sealed class LockHolder(Coordination coordination, CoordinatedClient client)
{
    private const string GuardName = "lock";
    private static readonly byte[] LockKey = Encoding.UTF8.GetBytes("lock");
    private static readonly byte[] Protected = Encoding.UTF8.GetBytes("lock/data");

    private readonly LeaseLives lives = coordination.World.Checks.Leases;
    private readonly RunRandom random = client.Random;
    private LeaseId lease;

    // When the last renewal was asked for that was answered: the lease lives on from then or later.
    private TimeSpan renewedAt;

    public async Task LiveAsync()
    {
        while (true)
        {
            await coordination.PauseAsync(random);
            var grantsInBatch = coordination.World.Plan.Seed > RunPlan.LastSeedOfTests && random.OneIn(2);
            if (!grantsInBatch && !await GrantAsync())
            {
                continue;
            }

            if (await AcquireAsync(grantsInBatch) is { } token)
            {
                await HoldAsync(token);
            }

            // Else it ends by itself.
            if (random.OneIn(2) && !lease.IsNone)
            {
                await client.WriteAsync(new RevokeLeaseOperation(LockKey, lease));
            }
        }
    }

    private async Task<bool> GrantAsync()
    {
        var askedAt = coordination.World.Events.Now;
        if (await client.WriteAsync(new GrantLeaseOperation(LockKey, coordination.Plan.Ttl)) is not Applied granted)
        {
            return false;
        }

        (lease, renewedAt) = (new(granted.Revision.Value), askedAt);
        return true;
    }

    private async Task<ulong?> AcquireAsync(bool grantsInBatch)
    {
        var askedAt = coordination.World.Events.Now;
        var bound = new PutOperation(LockKey, Encoding.UTF8.GetBytes(client.ToString()))
        {
            Lease = grantsInBatch ? NewLease.Of(coordination.Plan.Ttl) : lease,
        };
        var outcome = await client.WriteAsync(Server.Serving.ClientRequests.WithGrant(BatchOperation.Of(
            [Compare.Absent(LockKey)], [bound, new FenceOperation(LockKey, GuardName)], [new GetOperation(LockKey)])));
        if (grantsInBatch)
        {
            lease = outcome is AppliedBatch { Succeeded: true } granted ? new(granted.Revision.Value) : default;
            renewedAt = askedAt;
        }

        if (outcome is Rejected { Reason: RejectionReason.LeaseNotFound })
        {
            SawTheEnd("it is not found");
        }

        return outcome is AppliedBatch { Succeeded: true } acquired ? acquired.Revision.Value : null;
    }

    private async Task HoldAsync(ulong token)
    {
        var isHeld = true;
        for (var turns = random.Next(1, 12); turns > 0 && isHeld; turns--)
        {
            await coordination.PauseAsync(random);
            isHeld = random.Next(5) switch
            {
                0 => await LookAsync(token),
                1 => await WriteAsync(token),
                _ => await KeepAliveAsync(),
            };
        }

        // It was paused, and does not know yet what happened meanwhile.
        await coordination.PauseAsync(random);
        await WriteAsync(token);
    }

    private async Task<bool> LookAsync(ulong token)
    {
        if (await client.ReadAsync(LockKey) is not { } served || served.Entry?.CreateRevision.Value == token)
        {
            return true;
        }

        SawTheEnd($"the key that it holds is {(served.Entry is null ? "gone" : "another's")}");
        return false;
    }

    private async Task<bool> WriteAsync(ulong token)
    {
        var outcome = await client.WriteAsync(
            new PutOperation(Protected, Encoding.UTF8.GetBytes($"{token}")) { Guard = new(GuardName, token) });
        if (outcome is not Rejected { Reason: RejectionReason.FencingTokenStale })
        {
            return true;
        }

        coordination.World.RareEvents.Hit(RareEvent.StaleTokenRefused);
        SawTheEnd("another has got the lock");
        return false;
    }

    private async Task<bool> KeepAliveAsync()
    {
        var askedAt = coordination.World.Events.Now;
        switch (await client.WriteAsync(new KeepAliveOperation(LockKey, [lease])))
        {
            case AppliedKeepAlive { Lost: [] }:
                renewedAt = askedAt;
                return true;
            case AppliedKeepAlive:
                SawTheEnd("it cannot be renewed");
                return false;
            default:
                return true;
        }
    }

    private void SawTheEnd(string how) =>
        lives.SawTheEnd(client, lease, coordination.Plan.Ttl, renewedAt, coordination.World.Events.Now, how);
}

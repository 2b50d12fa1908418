using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Takes a lock that all processes want, and writes its token through it. No clock decides, so a holder may stand still.</summary>
internal sealed class LockWorker(SoakClient soak, MultiDcLocks locks)
{
    public const string Key = "{lock}/token";

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(10);

    private readonly LockCheck check = new();

    public async Task<bool> StepAsync(CancellationToken stop)
    {
        await using var held = await locks.AcquireAsync(soak.Keyspace, "lock", Ttl, soak.Name, stop);
        var token = (long)held.Token.Value;
        if (await soak.ReadAsync(Key) is not { } before || !await WriteAsync())
        {
            return false;
        }

        check.SeeTakeover(token, before);
        var former = new Guard(held.Name, held.Token.Value - 1);
        var stale = await soak.Client.PutAsync(soak.Keyspace, Key, $"{former.Token}", former, DrillWorkload.Timeout, stop);
        check.SeeStaleWrite(former.Token, stale);

        // The second write proves that the lock was still held during the read.
        if (await soak.ReadAsync(Key) is not { } after || !await WriteAsync())
        {
            return false;
        }

        check.SeeWhileHeld(after);
        return true;

        async Task<bool> WriteAsync() => await held.PutAsync(Key, $"{token}", DrillWorkload.Timeout, stop) is Applied;
    }
}

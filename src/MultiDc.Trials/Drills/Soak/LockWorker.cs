using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Takes a lock that all processes want, and writes its token through it. No clock decides, so a holder may stand still.</summary>
internal sealed class LockWorker(SoakClient soak, MultiDcLocks locks)
{
    public const string Key = "{lock}/token";

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(10);

    private long lastWritten;

    public async Task<bool> StepAsync(CancellationToken stop)
    {
        await using var held = await locks.AcquireAsync(soak.Keyspace, "lock", Ttl, soak.Name, stop);
        var token = (long)held.Token.Value;
        if (await soak.ReadAsync(Key) is not { } before || !await WriteAsync())
        {
            return false;
        }

        if (before >= token || before < lastWritten)
        {
            throw new ViolationException($"the holder of token {token} found token {before}, after {lastWritten} was written");
        }

        lastWritten = token;
        var former = held.Guard with { Token = held.Token.Value - 1 };
        if (await soak.Client.PutAsync(soak.Keyspace, Key, $"{former.Token}", former, DrillWorkload.Timeout, stop) is Applied)
        {
            throw new ViolationException($"a write with token {former.Token} was applied after token {token} was given out");
        }

        // The second write proves that the lock was still held during the read.
        if (await soak.ReadAsync(Key) is not { } after || !await WriteAsync())
        {
            return false;
        }

        return after == token ? true : throw new ViolationException($"token {after} was written while token {token} held the lock");

        async Task<bool> WriteAsync() => await held.PutAsync(Key, $"{token}", DrillWorkload.Timeout, stop) is Applied;
    }
}

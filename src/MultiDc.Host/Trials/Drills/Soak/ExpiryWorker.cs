using MultiDc.Client;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Puts keys with a time to live, and reads each until it is gone. No key is used twice, so a late write disturbs none.</summary>
internal sealed class ExpiryWorker(SoakClient soak)
{
    private const int MostKeys = 4;

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(2);

    // The shard's clock counts whole milliseconds.
    private static readonly TimeSpan Rounding = TimeSpan.FromMilliseconds(10);

    private readonly Queue<(string Key, long PutAt)> living = [];
    private long puts;

    /// <summary>Returns true if a key has expired.</summary>
    public async Task<bool> StepAsync()
    {
        if (living.Count < MostKeys)
        {
            var (key, now) = ($"expiring/{soak.Name}/{++puts}", soak.Time.GetTimestamp());
            if (await soak.Client.PutAsync(soak.Keyspace, key, "1", new TimeToLive(Ttl), DrillWorkload.Timeout) is Applied)
            {
                living.Enqueue((key, now));
            }
        }

        if (!living.TryPeek(out var oldest))
        {
            return false;
        }

        var ageBefore = soak.Time.GetElapsedTime(oldest.PutAt);
        var value = await soak.ReadAsync(oldest.Key);
        var age = soak.Time.GetElapsedTime(oldest.PutAt);
        if ((value == 0 && age < Ttl - Rounding) || (value > 0 && ageBefore > SoakClient.Patience))
        {
            throw new ViolationException(
                $"'{oldest.Key}' was to live {Ttl.TotalSeconds} s, and is {(value == 0 ? "gone" : "there")} "
                + $"after {age.TotalSeconds:0.000} s");
        }

        return value == 0 && living.TryDequeue(out _);
    }
}

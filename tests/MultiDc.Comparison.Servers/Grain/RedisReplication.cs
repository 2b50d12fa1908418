using StackExchange.Redis;

namespace MultiDc.Comparison.Servers.Grain;

/// <summary>Waits until Redis' primary and one replica have flushed the earlier writes of a connection.</summary>
internal sealed class RedisReplication(IDatabase database)
{
    private const int TimeoutMilliseconds = 4000;

    private readonly Lock gate = new();
    private Task latest = Task.CompletedTask;
    private bool isLatestSent = true;

    // WAITAOF blocks its connection, so writes share one. A command that is already sent may not cover this write.
    public Task WaitAsync()
    {
        lock (gate)
        {
            if (isLatestSent)
            {
                isLatestSent = false;
                latest = WaitAfterAsync(latest);
            }

            return latest;
        }
    }

    private async Task WaitAfterAsync(Task previous)
    {
        // The writes that joined the previous command report its failure.
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (gate)
        {
            isLatestSent = true;
        }

        var flushed = (int[]?)await database.ExecuteAsync("WAITAOF", 1, 1, TimeoutMilliseconds).ConfigureAwait(false);
        if (flushed is not [1, >= 1])
        {
            throw new TimeoutException("Redis' primary and one replica did not flush the write in time");
        }
    }
}

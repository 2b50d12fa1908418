using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Client;

/// <summary>
/// The datacenters where a request for registers got no answer. The link to a process's own cluster always looks up, and a write that was
/// sent there cannot go elsewhere. So without this list, every write would end as unknown while that datacenter is lost.
/// </summary>
internal sealed class SilentDatacenters(TimeProvider time)
{
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromSeconds(1);

    // When each was last probed. Null: not yet.
    private readonly ConcurrentDictionary<DatacenterId, long?> probedAt = new();

    public bool Contains(DatacenterId datacenter) => probedAt.ContainsKey(datacenter);

    /// <returns>False if it was silent before.</returns>
    public bool TryAdd(DatacenterId datacenter) => probedAt.TryAdd(datacenter, null);

    /// <summary>Now and then reads a key in each silent datacenter, without waiting. One that serves the read is silent no more.</summary>
    public void Probe(IDatacenterLinks links, string group, ReadOnlyMemory<byte> key)
    {
        foreach (var (datacenter, last) in probedAt)
        {
            if ((last is not { } at || time.GetElapsedTime(at) >= ProbePeriod) && probedAt.TryUpdate(datacenter, time.GetTimestamp(), last)
                && links.TryGetLink(datacenter, out var link) && link.IsUp
                && RegisterRouter.SiloOf(link) is { } silo)
            {
                _ = ProbeAsync(link, silo, group, key.ToArray());
            }
        }
    }

    // A read that fails has only confirmed the silence.
    private async Task ProbeAsync(IDatacenterLink link, IRegisterGrain silo, string group, byte[] key)
    {
        var read = ReadAsync();
        await ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (read.IsCompletedSuccessfully && await read.ConfigureAwait(false) is ReadServed)
        {
            probedAt.TryRemove(link.Datacenter, out _);
        }
        else if (read.Exception?.InnerException is TimeoutException)
        {
            link.NoteUnanswered();
        }

        async Task<ReadResult> ReadAsync() =>
            await silo.ReadAsync(group, key, ProbePeriod).WaitAsync(2 * ProbePeriod, time).ConfigureAwait(false);
    }
}

using System.Globalization;
using MultiDc.Client;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>What the workers of one process share. A worker's step returns true if it got through, and throws after a violation.</summary>
/// <param name="Client">The client of MultiDc.</param>
/// <param name="Keyspace">The keyspace of the soak.</param>
/// <param name="Name">A name that no other process has.</param>
/// <param name="Time">The clock.</param>
internal sealed record SoakClient(IMultiDcClient Client, string Keyspace, string Name, TimeProvider Time)
{
    /// <summary>What takes longer is stuck. The longest fault and its recovery are shorter.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>Reads a number. 0 if the key is absent, null if the read was not served.</summary>
    public async Task<long?> ReadAsync(string key) => await Client.GetAsync(Keyspace, key, DrillWorkload.Timeout) is ReadServed read
        ? long.Parse(read.Entry?.ValueText() ?? "0", CultureInfo.InvariantCulture)
        : null;
}

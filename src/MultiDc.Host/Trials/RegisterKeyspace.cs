using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Trials;

/// <summary>Creates the keyspace of registers that the demo or a drill works on.</summary>
internal static class RegisterKeyspace
{
    private const int Attempts = 30;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Creates it in all datacenters, unless it is there. Its acceptors may still be starting afterwards.</summary>
    /// <returns>The generation of its acceptors, or why there is no such keyspace.</returns>
    public static async Task<(ulong Generation, string? Problem)> CreateAsync(
        IMultiDcClient client, string name, TimeProvider time, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            var result = await client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters(name), stop);
            if (await client.GetRingAsync(stop) is { } ring && ring.TryGetKeyspace(name, out var keyspace) && keyspace.HasRegisters)
            {
                return (keyspace.AcceptorGeneration, null);
            }

            if (attempt == Attempts)
            {
                return (0, $"the keyspace of registers '{name}' was not created: {result}");
            }

            await Task.Delay(Pause, time, stop);
        }
    }
}

using MultiDc.Client;
using MultiDc.Comparison.Etcd;

namespace MultiDc.Comparison.Interfaces;

/// <summary>Each caller acquires and releases a lock of its own. Its fencing token must rise every time.</summary>
internal static class LockInterface
{
    public static async Task<List<Load>> PrepareAsync(Stage stage)
    {
        var locks = stage.Keep(await MultiDcConnection.ConnectAsync(stage["multidc"])).Locks;
        var etcd = stage.KeepDisposable(new EtcdClient(new(stage["etcd"])));
        var lease = await etcd.GrantLeaseAsync(TimeSpan.FromDays(1));
        return [.. LoadsOf(Load.MultiDc, UseLockAsync), .. LoadsOf("etcd", UseEtcdAsync)];

        async Task<long> UseLockAsync(string name)
        {
            await using var held = await locks.TryAcquireAsync(name, TimeSpan.Zero)
                ?? throw new InvalidDataException("a lock was not released");
            return (long)held.Token.Value;
        }

        // The least that a lock needs in etcd. Its own recipe also queues the waiters.
        async Task<long> UseEtcdAsync(string name)
        {
            var token = await etcd.PutIfAsync(name, revision: 0, default, lease);
            await etcd.DeleteIfAsync(name, token);
            return token;
        }
    }

    private static IEnumerable<Load> LoadsOf(string system, Func<string, Task<long>> use) =>
        [LoadOf(system, use, 1, "1 lock"), LoadOf(system, use, 256, "256 locks at once")];

    private static Load LoadOf(string system, Func<string, Task<long>> use, int callers, string input)
    {
        var tokens = new long[callers];
        return Load.OfCallers(new("Lock: acquire and release", input), system, callers, async caller =>
        {
            var token = await use($"lock-{caller}");
            Load.Require(token > tokens[caller], "a fencing token has not risen");
            tokens[caller] = token;
        });
    }
}

using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using static MultiDc.Upgrade.Frozen.Expect;

namespace MultiDc.Upgrade.Frozen;

/// <summary>What a program stores with the client alone.</summary>
internal sealed class ClientData(IMultiDcClient client)
{
    private const string Keyspace = "default";
    private const int Accounts = 12;
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    public DataKind[] Kinds =>
    [
        new("operations", StoreOperationsAsync, ReadOperationsAsync),
        new("guard", StoreGuardAsync, ReadGuardAsync),
        new("lease", StoreLeaseAsync, ReadLeaseAsync),
        new("lock", StoreLockAsync, ReadLockAsync),
        new("register", StoreRegisterAsync, ReadRegisterAsync),
        new("transaction", StoreTransactionAsync, ReadTransactionAsync),
    ];

    private async Task<string> StoreOperationsAsync(string name)
    {
        var tag = $"{{{name}}}";
        await AppliedAsync(client.PutAsync(Keyspace, $"{tag}/a", "one"));
        await AppliedAsync(client.CompareAndSetAsync(Keyspace, $"{tag}/a", "one", "ж"));
        await AppliedAsync(client.PutAsync(Keyspace, $"{tag}/b", "deleted"));
        await AppliedAsync(client.DeleteAsync(Keyspace, $"{tag}/b"));
        await AppliedAsync(client.AddAsync(Keyspace, $"{tag}/c", 5));
        await AppliedAsync(client.MaxAsync(Keyspace, $"{tag}/c", 7));
        await AppliedAsync(client.AppendAsync(Keyspace, $"{tag}/d", "x"));
        await AppliedAsync(client.BatchAsync(
            Keyspace, [When.Exists($"{tag}/a"), When.Absent($"{tag}/b")], [Do.Add($"{tag}/c", 1), Do.Append($"{tag}/d", "y")], []));
        await AppliedAsync(client.BatchAsync(Keyspace, [When.ValueEquals($"{tag}/a", "one")], [], [Do.Put($"{tag}/e", "else")]));
        await AppliedAsync(client.PutAsync(Keyspace, new byte[] { 0, 255, (byte)name[0] }, new byte[] { 255, 0 }));
        return "a=ж c=8 d=xy e=else";
    }

    private async Task<string> ReadOperationsAsync(string name)
    {
        var entries = await client.ScanAsync(Keyspace, $"{{{name}}}/").ToListAsync();
        return string.Join(' ', entries.Select(static entry => $"{entry.KeyText()[^1]}={entry.ValueText()}"));
    }

    private async Task<string> StoreGuardAsync(string name)
    {
        await AppliedAsync(client.PutAsync(Keyspace, $"guarded/{name}", "new", new Guard(name, 7)));
        return nameof(RejectionReason.FencingTokenStale);
    }

    private async Task<string> ReadGuardAsync(string name)
    {
        var result = await client.PutAsync(Keyspace, $"guarded/{name}", "stale", new Guard(name, 6));
        return result is Rejected rejected ? $"{rejected.Reason}" : $"{result}";
    }

    private async Task<string> StoreLeaseAsync(string name)
    {
        var lease = (await AppliedAsync(client.GrantLeaseAsync(Keyspace, $"leased/{name}", Day))).LeaseOf();
        await AppliedAsync(client.PutAsync(Keyspace, $"leased/{name}", "bound", lease));
        await AppliedAsync(client.KeepAliveAsync(Keyspace, $"leased/{name}", [lease]));
        return $"lease {lease.Value} of {Day} has 1 key";
    }

    private async Task<string> ReadLeaseAsync(string name)
    {
        var lease = ((ReadServed)await client.GetAsync(Keyspace, $"leased/{name}")).Entry!.Lease;
        await AppliedAsync(client.KeepAliveAsync(Keyspace, $"leased/{name}", [lease]));
        var status = (await client.GetLeaseAsync(Keyspace, $"leased/{name}", lease)).Lease;
        return $"lease {lease.Value} of {status?.Ttl} has {status?.Keys.Count} key";
    }

    private async Task<string> StoreLockAsync(string name) =>
        $"{name} holds token {(await CreateLocks().AcquireAsync(Keyspace, $"lock/{name}", Day, name)).Token}";

    private async Task<string> ReadLockAsync(string name)
    {
        var holder = await CreateLocks().GetHolderAsync(Keyspace, $"lock/{name}");
        return $"{holder?.Holder} holds token {holder?.Token}";
    }

    private async Task<string> StoreRegisterAsync(string name)
    {
        await AppliedAsync(client.PutAsync(Keyspaces.Flags, name, "off"));
        await AppliedAsync(client.CompareAndSetAsync(Keyspaces.Flags, name, "off", "on"));
        return "on";
    }

    private async Task<string> ReadRegisterAsync(string name) => $"{await client.Keyspace(Keyspaces.Flags).GetStringAsync(name)}";

    private async Task<string> StoreTransactionAsync(string name)
    {
        var numbers = Enumerable.Range(0, Accounts).ToArray();
        await AppliedAsync(client.BatchAsync(Keyspaces.Shop, [], numbers.Select(number => Do.Add($"account/{name}/{number}", 3)), []));
        return string.Join(' ', numbers.Select(static _ => 3));
    }

    private async Task<string> ReadTransactionAsync(string name) =>
        string.Join(' ', await client.ScanAsync(Keyspaces.Shop, $"account/{name}/").Select(static one => one.ValueText()).ToListAsync());

    private MultiDcLocks CreateLocks() => new(client, TimeProvider.System, Random.Shared.NextDouble);
}

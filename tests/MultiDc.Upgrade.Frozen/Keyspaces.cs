using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Frozen;

internal static class Keyspaces
{
    public const string Shop = "shop";
    public const string Flags = "flags";

    /// <summary>Creates the keyspaces for transactions and registers, unless the system already has them.</summary>
    public static async Task CreateMissingAsync(IMultiDcClient client)
    {
        KeyspaceDescriptor[] needed =
        [
            new(Shop, 2, [new("east"), new("north"), new("west")]) { HasTransactions = true },
            KeyspaceDescriptor.OfRegisters(Flags, [new("east"), new("north"), new("west")]),
        ];
        var existing = await Expect.EventuallyAsync("the keyspaces", () => client.ListKeyspacesAsync(), static all => all is not null);
        foreach (var keyspace in needed.Where(keyspace => existing!.All(other => other.Name != keyspace.Name)))
        {
            await Expect.EventuallyAsync(keyspace.Name, () => client.CreateKeyspaceAsync(keyspace), static result => result is Applied);
            await Expect.EventuallyAsync(keyspace.Name, () => client.GetAsync(keyspace.Name, "any"), static read => read is ReadServed);
        }
    }
}

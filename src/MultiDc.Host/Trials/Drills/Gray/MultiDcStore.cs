using System.Text;
using MultiDc.Client;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>Calls a keyspace with the client's default timeout.</summary>
internal sealed class MultiDcStore(IMultiDcClient client, string keyspace) : IGrayStore
{
    public const string Name = "multidc";

    public async Task PutAsync(string key, byte[] value)
    {
        var result = await client.PutAsync(keyspace, Encoding.UTF8.GetBytes(key), value);
        if (result is not Applied)
        {
            throw new DrillFailedException($"{result}");
        }
    }

    public async Task<ReadOnlyMemory<byte>> GetAsync(string key) => await client.GetAsync(keyspace, Encoding.UTF8.GetBytes(key)) switch
    {
        ReadServed { Entry: { } entry } => entry.Value,
        ReadServed => ReadOnlyMemory<byte>.Empty,
        var result => throw new DrillFailedException($"{result}"),
    };
}

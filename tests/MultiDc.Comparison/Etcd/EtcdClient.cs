using Google.Protobuf;
using Grpc.Net.Client;
using MultiDc.Comparison.Etcd.Api;

namespace MultiDc.Comparison.Etcd;

/// <summary>What an application asks of etcd, over one connection to its leader. Failures throw.</summary>
internal sealed class EtcdClient : IDisposable
{
    private readonly GrpcChannel channel;
    private readonly KV.KVClient keys;

    public EtcdClient(Uri leader)
    {
        channel = GrpcChannel.ForAddress(leader);
        keys = new(channel);
    }

    public async Task PutAsync(string key, ReadOnlyMemory<byte> value) => await keys.PutAsync(PutOf(key, value, lease: 0));

    /// <summary>Reads linearizably. Null if the key is absent.</summary>
    public async Task<KeyValue?> GetAsync(string key) =>
        (await keys.RangeAsync(new() { Key = ByteString.CopyFromUtf8(key) })).Kvs.SingleOrDefault();

    /// <summary>Writes a key that has the given revision, which is 0 if it is absent. Returns its new revision.</summary>
    public Task<long> PutIfAsync(string key, long revision, ReadOnlyMemory<byte> value, long lease = 0) =>
        ChangeIfAsync(key, revision, new() { RequestPut = PutOf(key, value, lease) });

    public Task DeleteIfAsync(string key, long revision) =>
        ChangeIfAsync(key, revision, new() { RequestDeleteRange = new() { Key = ByteString.CopyFromUtf8(key) } });

    public async Task<long> GrantLeaseAsync(TimeSpan timeToLive) =>
        (await new Lease.LeaseClient(channel).LeaseGrantAsync(new() { Ttl = (long)timeToLive.TotalSeconds })).Id;

    public void Dispose() => channel.Dispose();

    private static PutRequest PutOf(string key, ReadOnlyMemory<byte> value, long lease) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease };

    private async Task<long> ChangeIfAsync(string key, long revision, RequestOp change)
    {
        Compare same = new() { Key = ByteString.CopyFromUtf8(key), Target = Compare.Types.CompareTarget.Mod, ModRevision = revision };
        var reply = await keys.TxnAsync(new() { Compare = { same }, Success = { change } });
        return reply.Succeeded ? reply.Header.Revision : throw new InvalidOperationException($"The key '{key}' has another revision.");
    }
}

using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Registers;

namespace MultiDc.TestingHost.InMemory;

/// <summary>Answers the client as a silo's proposer does. It decides each operation at once, and needs no acceptors.</summary>
internal sealed class MemoryRegisters(MemorySystem system) : IRegisterGrain
{
    private readonly Lock gate = new();
    private readonly Dictionary<(string Group, string Key), ReadOnlyMemory<byte>> values = [];

    public Task<ReadResult> ReadAsync(string group, ReadOnlyMemory<byte> key, TimeSpan timeout) => Task.FromResult(Read(group, key));

    public Task<WriteResult> WriteAsync(string group, WriteOperation operation, TimeSpan timeout) =>
        Task.FromResult(Write(group, operation));

    public Task<ScanReply> ListKeysAsync(string group, ReadOnlyMemory<byte>? after)
    {
        lock (gate)
        {
            var last = after is { } key ? NameOf(group, key).Key : "";
            var keys = values.Keys.Where(name => name.Group == group && string.CompareOrdinal(name.Key, last) > 0)
                .Select(static name => name.Key).Order(StringComparer.Ordinal);
            return Task.FromResult<ScanReply>(Find(group) is null
                ? new([], false, new(RejectionReason.UnknownKeyspace, DescribeDrop(group)))
                : new([.. keys.Select(EntryOf)], false, null));
        }

        static KeyValueEntry EntryOf(string key) => new(Convert.FromHexString(key), default, default, default, 0);
    }

    private ReadResult Read(string group, ReadOnlyMemory<byte> key)
    {
        if (Find(group) is not { } keyspace)
        {
            return new ReadRejected(RejectionReason.UnknownKeyspace, DescribeDrop(group));
        }

        if (RestoreGate.FindRefusal(keyspace, key.Span) is { } closed)
        {
            return closed;
        }

        if (RegisterLimits.DescribeKeyProblem(key.Span) is { } problem)
        {
            return new ReadRejected(RejectionReason.InvalidArgument, problem);
        }

        lock (gate)
        {
            var value = RegisterValue.Decode(values.GetValueOrDefault(NameOf(group, key)).ToArray(), keyspace.FirstIndex);
            return new ReadServed(value.EntryOf(key.ToArray()), new(value.Revision), default, system.Local, ReadLevelKind.Linearizable);
        }
    }

    // The client has checked the limits.
    private WriteResult Write(string group, WriteOperation operation)
    {
        if (Find(group) is not { } keyspace)
        {
            return new Rejected(RejectionReason.UnknownKeyspace, DescribeDrop(group));
        }

        if (RestoreGate.FindRefusal(keyspace, operation) is { } closed)
        {
            return closed;
        }

        lock (gate)
        {
            var name = NameOf(group, operation.Key);
            (values[name], var results) = RegisterValue.Change(values.GetValueOrDefault(name), keyspace.FirstIndex, [operation]);
            return results[0];
        }
    }

    private KeyspaceDescriptor? Find(string group) => system.Ring.Keyspaces.FirstOrDefault(keyspace => keyspace.Group == group);

    // Hexadecimal text has the order of its bytes.
    private static (string Group, string Key) NameOf(string group, ReadOnlyMemory<byte> key) => (group, Convert.ToHexString(key.Span));

    private static string DescribeDrop(string group) => $"keyspace '{Names.KeyspaceOf(group)}' was dropped";
}

using System.Reflection;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.StateCorpus.Running;

/// <summary>A client that keeps values in memory and ignores conditions.</summary>
public class MemoryClient : DispatchProxy
{
    private static readonly Revision First = new(1);

    public Dictionary<string, byte[]> Values { get; set; } = [];

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => (targetMethod?.Name, args) switch
    {
        ("get_ValueSerializer", _) => JsonValueSerializer.Web,
        (nameof(IMultiDcClient.GetAsync), [_, ReadOnlyMemory<byte> key, ..]) => Task.FromResult(Get(key)),
        (nameof(IMultiDcClient.WriteAsync), [_, WriteOperation operation, ..]) => Task.FromResult(Write(operation)),
        _ => throw new NotSupportedException($"The in-memory client does not implement {targetMethod}."),
    };

    private ReadResult Get(ReadOnlyMemory<byte> key)
    {
        var entry = new KeyValueEntry(key, Values[Encoding.UTF8.GetString(key.Span)], First, First, 1);
        return new ReadServed(entry, First);
    }

    private WriteResult Write(WriteOperation operation)
    {
        var put = (PutOperation)(operation is BatchOperation batch ? batch.Then.Single() : operation);
        Values[Encoding.UTF8.GetString(put.Key.Span)] = put.Value.ToArray();
        return new AppliedBatch(First, true, []);
    }
}

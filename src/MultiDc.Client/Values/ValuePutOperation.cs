using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Client.Values;

/// <summary>A put of a .NET value. It gets its bytes when it is sent, because only the client knows the serializer.</summary>
/// <param name="Key">The key.</param>
/// <param name="Put">Creates the put with bytes.</param>
internal sealed record ValuePutOperation(ReadOnlyMemory<byte> Key, Func<IValueSerializer, WriteOperation> Put) : WriteOperation(Key)
{
    /// <summary>Returns the operation with bytes in the place of all values. It need not be well formed.</summary>
    /// <exception cref="ArgumentException">A value would not come back as it is.</exception>
    public static WriteOperation Serialize(WriteOperation operation, IMultiDcClient client) => operation switch
    {
        BatchOperation batch when HasValue(batch.Then) || HasValue(batch.Else) =>
            batch with { Then = SerializeSteps(batch.Then, client), Else = SerializeSteps(batch.Else, client) },
        _ => SerializeOne(operation, client),
    };

    private static bool HasValue(ImmutableArray<WriteOperation> steps) =>
        !steps.IsDefault && steps.Any(static step => step is ValuePutOperation);

    private static ImmutableArray<WriteOperation> SerializeSteps(ImmutableArray<WriteOperation> steps, IMultiDcClient client) =>
        steps.IsDefault ? steps : [.. steps.Select(step => SerializeOne(step, client))];

    private static WriteOperation SerializeOne(WriteOperation operation, IMultiDcClient client)
    {
        if (operation is not ValuePutOperation value)
        {
            return operation;
        }

        try
        {
            return value.Put(client.ValueSerializer) with { Key = value.Key, Guard = value.Guard };
        }
        catch (ValueTooLargeException)
        {
            return new OversizedPutOperation(value.Key);
        }
    }
}

/// <summary>Stands for a put whose value was too large to serialize. It is never well formed, and so never sent.</summary>
internal sealed record OversizedPutOperation(ReadOnlyMemory<byte> Key) : WriteOperation(Key);

using MultiDc.OrleansProviders.GrainStorage.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Holds at most the largest state. For a subclass, <see cref="MemoryStream"/> also passes spans to this overload.</summary>
internal sealed class SizeLimitedStream : MemoryStream
{
    public override void Write(byte[] buffer, int offset, int count)
    {
        StateTooLargeException.ThrowIfExceeded(Length + count);
        base.Write(buffer, offset, count);
    }
}

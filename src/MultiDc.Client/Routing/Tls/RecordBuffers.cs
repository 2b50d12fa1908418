using System.Buffers;
using Microsoft.AspNetCore.Connections.Features;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Gives Orleans' TLS layer buffers of the size of a whole TLS record. It encrypts and flushes each buffer separately, and its own have
/// only 4 KiB.
/// </summary>
internal sealed class RecordBuffers : MemoryPool<byte>, IMemoryPoolFeature
{
    public static readonly RecordBuffers Instance = new();

    private const int RecordBytes = 16 * 1024;

    public MemoryPool<byte> MemoryPool => this;

    public override int MaxBufferSize => Shared.MaxBufferSize;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, RecordBytes));

    protected override void Dispose(bool disposing)
    {
    }
}

using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using MultiDc.Backup;

namespace MultiDc.Host.Salvage;

/// <summary>Writes a <see cref="SalvageFile"/>. The file gets its name when it is complete and durable.</summary>
internal sealed class SalvageWriter : IDisposable
{
    private const int WriteBytes = 4 * 1024 * 1024;

    private readonly string path;
    private readonly FileStream file;
    private readonly ArrayBufferWriter<byte> waiting = new();

    public SalvageWriter(string path)
    {
        this.path = Path.GetFullPath(path);
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.Write, Options = FileOptions.WriteThrough, BufferSize = 0,
        };
        file = PrivateFile.Open($"{this.path}.new", options);
        waiting.Write(SalvageFile.Format);
    }

    private long Position => file.Position + waiting.WrittenCount;

    /// <summary>Adds the keys of a replica. If they end with an exception, the file keeps some bytes that nobody reads.</summary>
    public SalvagedKeys Add(IEnumerable<BackupEntry> entries)
    {
        var (offset, count) = (Position, 0L);
        foreach (var entry in entries)
        {
            EntryCodec.Write(waiting, entry);
            count++;
            if (waiting.WrittenCount >= WriteBytes)
            {
                file.Write(waiting.WrittenSpan);
                waiting.ResetWrittenCount();
            }
        }

        return new(offset, Position - offset, count);
    }

    public void Complete(SalvagedStore store)
    {
        var index = JsonSerializer.SerializeToUtf8Bytes(store, BackupManifest.Json);
        var end = new byte[SalvageFile.EndBytes];
        BinaryPrimitives.WriteInt32LittleEndian(end, index.Length);
        SHA256.HashData(index, end.AsSpan(sizeof(int)));
        file.Write([.. waiting.WrittenSpan, .. index, .. end]);
        file.Dispose();
        File.Move(file.Name, path);
        DurableFolder.Sync(Path.GetDirectoryName(path)!);
    }

    public void Dispose()
    {
        file.Dispose();
        File.Delete(file.Name);
    }
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.Win32.SafeHandles;
using MultiDc.Backup;

namespace MultiDc.Host.Salvage;

/// <summary>
/// Reads what <c>store salvage</c> wrote. It is one file, so that it is easy to bring to another machine: <c>MDCSALV1</c>, the keys of one
/// replica after the other (<see cref="EntryCodec"/>), the <see cref="SalvagedStore"/> as JSON, its length (4 bytes, little-endian) and its
/// SHA-256. Members throw <see cref="BackupDamagedException"/> for damage.
/// </summary>
internal sealed class SalvageFile : IDisposable
{
    public const int EndBytes = sizeof(int) + SHA256.HashSizeInBytes;

    // Small, because all shards of a keyspace are read at the same time.
    private const int ReadBytes = 16 * 1024;

    private readonly SafeFileHandle file;

    private SalvageFile(string path, SafeFileHandle file)
    {
        (Path, this.file) = (path, file);
        Store = ReadIndex();
    }

    public static ReadOnlySpan<byte> Format => "MDCSALV1"u8;

    public string Path { get; }

    public SalvagedStore Store { get; }

    public static SalvageFile Open(string path)
    {
        var file = File.OpenHandle(path);
        try
        {
            return new(path, file);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>The keys of a replica, in their order.</summary>
    public IEnumerable<BackupEntry> Read(SalvagedReplica replica)
    {
        var (at, end, count) = (replica.Keys.Offset, replica.Keys.Offset + replica.Keys.Bytes, 0L);
        var (bytes, previous) = (ReadOnlyMemory<byte>.Empty, ReadOnlyMemory<byte>.Empty);
        while (at < end)
        {
            // The first read may only reach the header, which has the length.
            for (var reads = 0; reads < 2 && Needed(bytes) > bytes.Length; reads++)
            {
                bytes = Read(at, (int)Math.Min(Math.Max(Needed(bytes), ReadBytes), end - at));
            }

            if (!EntryCodec.TryRead(bytes, out var entry, out var length) || entry.Value is null
                || entry.Key.Span.SequenceCompareTo(previous.Span) <= 0)
            {
                throw Damaged($"at byte {at}, in the keys of {replica.Name}");
            }

            yield return entry;
            (at, count, previous) = (at + length, count + 1, entry.Key);
            bytes = bytes[length..];
        }

        if (count != replica.Keys.Count)
        {
            throw Damaged($"{replica.Name} has {count} keys instead of {replica.Keys.Count}");
        }

        static int Needed(ReadOnlyMemory<byte> bytes) => EntryCodec.LengthFrom(bytes.Span) ?? EntryCodec.HeaderBytes;
    }

    public void Dispose() => file.Dispose();

    private SalvagedStore ReadIndex()
    {
        var length = RandomAccess.GetLength(file);
        if (length < Format.Length + EndBytes || !Format.SequenceEqual(Read(0, Format.Length)))
        {
            throw new BackupDamagedException($"{Path} is not a file of 'multidc store salvage', or was written by a later version");
        }

        var end = Read(length - EndBytes, EndBytes);
        var bytes = BinaryPrimitives.ReadInt32LittleEndian(end);
        var index = bytes > 0 && bytes <= length - EndBytes - Format.Length ? Read(length - EndBytes - bytes, bytes) : [];
        return SHA256.HashData(index).AsSpan().SequenceEqual(end.AsSpan(sizeof(int)))
            ? JsonSerializer.Deserialize<SalvagedStore>(index, BackupManifest.Json)!
            : throw Damaged("its end is missing or changed");
    }

    private byte[] Read(long at, int length)
    {
        var bytes = new byte[length];
        for (var done = 0; done < length;)
        {
            var read = RandomAccess.Read(file, bytes.AsSpan(done), at + done);
            done += read > 0 ? read : throw Damaged($"it ends at byte {at + done}");
        }

        return bytes;
    }

    private BackupDamagedException Damaged(string where) => new($"{Path} is damaged: {where}. Copy it again, or salvage its store again");
}

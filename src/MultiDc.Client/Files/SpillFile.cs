namespace MultiDc.Client.Files;

/// <summary>How items are written to a temporary file. Only the process that wrote them reads them.</summary>
internal sealed record SpillFormat<T>(Action<BinaryWriter, T> Write, Func<BinaryReader, T> Read);

/// <summary>A sequence of items in a temporary file. It is written completely, and then read.</summary>
internal sealed class SpillFile<T>(SpillFormat<T> format, string folder) : IDisposable
{
    private readonly BinaryWriter writer = new(TemporaryFile.Open(folder));
    private long count;

    public void Add(T item)
    {
        format.Write(writer, item);
        count++;
    }

    public IEnumerable<T> Read()
    {
        var file = writer.BaseStream;
        using var reader = new BinaryReader(file, System.Text.Encoding.UTF8, leaveOpen: true);
        var position = 0L;
        for (var read = 0L; read < count; read++)
        {
            // Another enumeration may have moved the file's position.
            if (file.Position != position)
            {
                file.Position = position;
            }

            var item = format.Read(reader);
            position = file.Position;
            yield return item;
        }
    }

    public void Dispose()
    {
        try
        {
            writer.Dispose();
        }
        catch (IOException)
        {
            // The file is closed anyway. Its buffer did not fit on a full disk, which Add or Read has already reported.
        }
    }
}

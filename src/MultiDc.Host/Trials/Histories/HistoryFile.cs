using MultiDc.Linearizability;

namespace MultiDc.Trials.Histories;

/// <summary>A history as NDJSON, with one operation per line.</summary>
internal static class HistoryFile
{
    public static IEnumerable<Operation> Read(string file)
    {
        using var stream = File.OpenRead(file);
        foreach (var operation in HistoryReader.Read(stream))
        {
            yield return operation;
        }
    }

    public static void Write(string file, IEnumerable<Operation> history)
    {
        using var stream = PrivateFile.Create(file);
        Write(stream, history);
    }

    public static void Write(Stream stream, IEnumerable<Operation> history)
    {
        using var writer = new HistoryWriter(stream);
        foreach (var operation in history)
        {
            writer.Write(operation);
        }
    }
}

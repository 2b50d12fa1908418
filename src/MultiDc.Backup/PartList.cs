using System.Text;
using System.Text.Json;

namespace MultiDc.Backup;

/// <summary>
/// The file that lists which parts an unfinished backup has of a keyspace. Each line is a JSON object. The last line of a complete list is
/// null.
/// </summary>
internal static class PartList
{
    /// <summary>Adds a part. Null: there are no more.</summary>
    public static void Add(Stream list, BackupPart? part) =>
        list.Write([.. JsonSerializer.SerializeToUtf8Bytes(part, BackupManifest.Json), (byte)'\n']);

    /// <summary>Reads a list, which may be missing. Cuts off a line without its end: it is from a process that was ended there.</summary>
    /// <exception cref="BackupDamagedException">A line is damaged, which a loss of power can cause.</exception>
    public static (IReadOnlyList<BackupPart> Parts, bool IsComplete) Read(string file)
    {
        if (!File.Exists(file))
        {
            return ([], false);
        }

        using var stream = new FileStream(file, FileMode.Open);
        var content = new byte[stream.Length];
        stream.ReadExactly(content);
        var whole = content.AsSpan().LastIndexOf((byte)'\n') + 1;
        stream.SetLength(whole);
        var parts = new List<BackupPart>();
        var isComplete = false;
        foreach (var line in Encoding.UTF8.GetString(content, 0, whole).Split('\n')[..^1])
        {
            var part = Parse(file, line);
            if (isComplete || part?.DescribeProblem() is not null)
            {
                throw new BackupDamagedException($"{file} has a damaged line");
            }

            isComplete = part is null;
            if (part is not null)
            {
                parts.Add(part);
            }
        }

        return (parts, isComplete);
    }

    private static BackupPart? Parse(string file, string line)
    {
        try
        {
            return JsonSerializer.Deserialize<BackupPart?>(line, BackupManifest.Json);
        }
        catch (JsonException exception)
        {
            throw new BackupDamagedException($"{file} has a damaged line: {exception.Message}");
        }
    }
}

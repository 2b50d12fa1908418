using System.IO.Compression;
using System.Text.Json;

namespace MultiDc.StateCorpus.Running;

/// <summary>What a release wrote for each case, and what it read back. Its file is gzipped JSON.</summary>
internal sealed record Frozen(int Format, List<Written> Writes, List<Read> Reads)
{
    public const int CurrentFormat = 1;

    private const string Extension = ".json.gz";

    public static List<Frozen> LoadAll(string folder) => [.. Directory.GetFiles(folder, $"*{Extension}").Order().Select(Load)];

    public void Save(string folder, string version)
    {
        Directory.CreateDirectory(folder);
        using var file = new GZipStream(File.Create(Path.Combine(folder, version + Extension)), CompressionLevel.SmallestSize);
        JsonSerializer.Serialize(file, this);
    }

    private static Frozen Load(string path)
    {
        using var file = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
        var frozen = JsonSerializer.Deserialize<Frozen>(file)!;
        return frozen.Format == CurrentFormat ? frozen : throw new InvalidDataException($"{path} has the unknown format {frozen.Format}.");
    }
}

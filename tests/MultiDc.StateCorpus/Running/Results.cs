using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.StateCorpus.Running;

/// <summary>A version of the libraries in one setup.</summary>
internal sealed record Party(string Version, Setup Setup)
{
    [JsonIgnore]
    public bool IsToday => Version == RunOptions.Today;

    public override string ToString() => $"{Version} {Setup.Name}";
}

/// <summary>The result of a write, with the observations of the original object before and after it.</summary>
internal sealed record Written(string Case, Party Writer, string Expected, string Afterwards)
{
    public Failure? Failure { get; init; }

    public Dictionary<string, byte[]> Stored { get; init; } = [];

    public long AllocatedBytes { get; init; }

    public TimeSpan ProcessorTime { get; init; }
}

/// <summary>The result of a read. The observation is null if the read threw an exception.</summary>
internal sealed record Read(string Case, Party Writer, Party Reader, string? Observed)
{
    /// <summary>The exception of the read, or of writing the object again after it was read.</summary>
    public Failure? Failure { get; init; }
}

internal sealed record Failure(string Type, string Message)
{
    public static Failure Of(Exception exception) => new(exception.GetType().Name, Escape(exception.Message));

    public override string ToString() => $"{Type}: {Message}";
}

/// <summary>Passes results between processes.</summary>
internal static class Results
{
    public static void Save<T>(string folder, string version, List<T> results) =>
        File.WriteAllBytes(Path.Combine(folder, $"{typeof(T).Name}-{version}.json"), JsonSerializer.SerializeToUtf8Bytes(results));

    public static List<T> Load<T>(string folder) =>
    [
        .. Directory.GetFiles(folder, $"{typeof(T).Name}-*.json").Order()
            .SelectMany(static file => JsonSerializer.Deserialize<List<T>>(File.ReadAllBytes(file))!),
    ];
}

using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Formats;

/// <summary>MULTIDC_REWRITE=1 writes the golden files. If one changes, a format has changed.</summary>
internal static class Golden
{
    public static void Check(string file, params string[] lines)
    {
        var path = Repository.PathOf("tests/MultiDc.OrleansStreams.Tests/Formats", file);
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllLines(path, lines);
        }

        Assert.Equal(File.ReadAllLines(path), lines);
    }

    public static IEnumerable<byte[]> Read(string file) =>
        File.ReadLines(Repository.PathOf("tests/MultiDc.OrleansStreams.Tests/Formats", file)).Select(StreamName.Unescape);

    /// <summary>Keeps printable ASCII, so that a change is readable in a diff.</summary>
    public static string TextOf(ReadOnlyMemory<byte> bytes) =>
        string.Concat(bytes.ToArray().Select(static one => (char)one is > ' ' and <= '~' and not '%' ? $"{(char)one}" : $"%{one:X2}"));
}

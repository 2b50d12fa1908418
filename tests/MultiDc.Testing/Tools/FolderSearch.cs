using System.Text;

namespace MultiDc.Testing.Tools;

/// <summary>Searches the bytes of a data folder, whose store may be open.</summary>
public static class FolderSearch
{
    /// <summary>The files in a folder and its subfolders that contain one of the texts.</summary>
    public static string[] FilesWith(string folder, params string[] texts) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories)
            .Where(file => Path.GetFileName(file) != "LOCK" && Contains(file, texts)),
    ];

    /// <summary>Fails if a file keeps one of the texts. RocksDB deletes old files shortly after it has replaced them.</summary>
    public static async Task RequireGoneAsync(string folder, params string[] texts)
    {
        for (var attempt = 0; attempt < 100 && FilesWith(folder, texts).Length > 0; attempt++)
        {
            await Task.Delay(100);
        }

        Assert.Empty(FilesWith(folder, texts));
    }

    private static bool Contains(string file, string[] texts)
    {
        try
        {
            using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var reader = new StreamReader(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
            var content = reader.ReadToEnd();
            return texts.Any(text => content.Contains(text, StringComparison.Ordinal));
        }
        catch (FileNotFoundException)
        {
            // The store has deleted it meanwhile.
            return false;
        }
    }
}

using System.Text;

namespace MultiDc.Testing.Tools;

/// <summary>A folder for one test. To keep it after a failure, dispose of it in the test's last line only.</summary>
public sealed class TemporaryFolder : IDisposable
{
    private int next;

    public string Path { get; } = Directory.CreateTempSubdirectory("multidc-test-").FullName;

    /// <summary>The path of a file or folder in it. Nothing is created.</summary>
    public string File(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>Writes a file, and returns its path.</summary>
    public string File(string name, string content) => File(name, Encoding.UTF8.GetBytes(content));

    /// <summary>Writes a file, and returns its path.</summary>
    public string File(string name, byte[] content)
    {
        System.IO.File.WriteAllBytes(File(name), content);
        return File(name);
    }

    /// <summary>A path in it that does not exist yet.</summary>
    public string New() => File($"{Interlocked.Increment(ref next)}");

    public void Dispose() => Directory.Delete(Path, recursive: true);
}

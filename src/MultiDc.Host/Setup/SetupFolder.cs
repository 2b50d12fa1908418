using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Certificates;
using MultiDc.Server.Basics;

namespace MultiDc.Host.Setup;

/// <summary>The folder of <c>multidc init</c>. Files appear in one step and are never replaced, so a command can be repeated.</summary>
internal sealed class SetupFolder(string root, TimeProvider time)
{
    public const string Secrets = "certs";
    public const string Applications = "apps";
    public const string Administrator = SecurityRules.DefaultAdministrator;
    public const string UnfinishedSuffix = ".new";

    public static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(365);

    // These files are never part of a web page, and people read the paths and addresses in them.
    private static readonly JsonSerializerOptions Readable =
        new() { WriteIndented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public CertificateFolder Certificates { get; } = new(Path.Combine(root, Secrets), time);

    /// <summary>True if the folder is missing, or has only what an interrupted write has left.</summary>
    public bool IsEmpty => Directory.Exists(root)
        ? Try(root, () => Directory.EnumerateFileSystemEntries(root).All(IsUnfinished))
        : !File.Exists(root);

    public static string TextOf(JsonNode json) => json.ToJsonString(Readable) + "\n";

    public string PathOf(string file) => Path.GetFullPath(Path.Combine(root, file));

    public bool Has(string file) => Path.Exists(PathOf(file));

    /// <exception cref="CommandException">The file cannot be read.</exception>
    public string Read(string file) => Try(PathOf(file), () => File.ReadAllText(PathOf(file)));

    /// <summary>Writes a file that only its owner can read, unless it exists.</summary>
    /// <exception cref="CommandException">The file cannot be written.</exception>
    public void Add(string file, Func<string> content)
    {
        if (!Has(file))
        {
            var bytes = Encoding.UTF8.GetBytes(content());
            Try(PathOf(file), () => Write(PathOf(file), bytes));
        }
    }

    /// <inheritdoc cref="Add"/>
    public void AddCopy(string file, string secret) => Add(file, () => Read($"{Secrets}/{secret}"));

    /// <exception cref="CommandException">The file exists, and cannot be deleted.</exception>
    public void Remove(string file) => Try(PathOf(file), () =>
    {
        File.Delete(PathOf(file));
        return true;
    });

    private static bool IsUnfinished(string path) => path.EndsWith(UnfinishedSuffix, StringComparison.Ordinal);

    private bool Write(string path, byte[] bytes)
    {
        CreateFolder(Path.GetDirectoryName(path)!);
        var unfinished = path + UnfinishedSuffix;
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough };
        File.Delete(unfinished);
        using (var stream = PrivateFile.Open(unfinished, options))
        {
            stream.Write(bytes);
        }

        File.Move(unfinished, path, overwrite: false);
        return true;
    }

    // Every level from the root down is private.
    private void CreateFolder(string folder)
    {
        if (folder.Length > Path.TrimEndingDirectorySeparator(Path.GetFullPath(root)).Length)
        {
            CreateFolder(Path.GetDirectoryName(folder)!);
        }

        PrivateFolder.Create(folder);
    }

    private static T Try<T>(string path, Func<T> use)
    {
        try
        {
            return use();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"{path} cannot be used: {exception.Message}", exception);
        }
    }
}

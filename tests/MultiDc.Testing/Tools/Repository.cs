namespace MultiDc.Testing.Tools;

/// <summary>The files that the tests were built from.</summary>
public static class Repository
{
    /// <summary>The folder of the solution.</summary>
    public static string Root => field ??= FindRoot();

    /// <summary>A file's place, by its path from the root.</summary>
    public static string PathOf(params string[] parts) => Path.Combine([Root, .. parts]);

    /// <summary>A file's text, by its path from the root.</summary>
    public static string Read(params string[] parts) => File.ReadAllText(PathOf(parts));

    // The compiler's paths are of no use here, because CI maps them.
    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "MultiDc.sln")))
        {
            folder = folder.Parent ?? throw new DirectoryNotFoundException($"{AppContext.BaseDirectory} is not in a checkout");
        }

        return folder.FullName;
    }
}

namespace MultiDc.Host.Tests.Manual;

/// <summary>A link from one file to another. Both paths are relative to the repository's root. The anchor may be empty.</summary>
internal sealed record ManualLink(string Source, string Target, string Anchor)
{
    /// <summary>Resolves a URL relative to <paramref name="folder"/>.</summary>
    public static ManualLink Parse(string source, string folder, string url)
    {
        var parts = Uri.UnescapeDataString(url).Split('#', 2);
        var target = parts[0].Length == 0 ? source : FromRoot(Repository.PathOf(folder, parts[0]));
        return new(source, target, parts.ElementAtOrDefault(1) ?? "");
    }

    public static string FromRoot(string path) => Path.GetRelativePath(Repository.Root, path).Replace('\\', '/');

    public override string ToString() => $"{Source}: {Target}#{Anchor}".TrimEnd('#');
}

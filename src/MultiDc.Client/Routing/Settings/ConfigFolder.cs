using Microsoft.Extensions.Configuration;

namespace MultiDc.Routing.Settings;

/// <summary>Lets a configuration file name the files beside it, so that its folder can be copied anywhere.</summary>
internal static class ConfigFolder
{
    public const string Prefix = "${ConfigFolder}/";

    /// <summary>Replaces the prefix in all values of a writable configuration that was read from <paramref name="file"/>.</summary>
    public static void Expand(IConfiguration configuration, string file)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(file))!;
        foreach (var (key, value) in configuration.AsEnumerable().ToArray())
        {
            if (value is not null && value.StartsWith(Prefix, StringComparison.Ordinal))
            {
                configuration[key] = Path.GetFullPath(Path.Join(folder, value[Prefix.Length..]));
            }
        }
    }
}

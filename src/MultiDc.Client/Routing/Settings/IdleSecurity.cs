using Microsoft.Extensions.Configuration;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing.Settings;

/// <summary>
/// Finds settings of security that stand where nobody reads them, so that a process would be more open than its operator believes. The
/// messages never contain values, because one of them is the silos' key.
/// </summary>
internal static class IdleSecurity
{
    /// <summary>The setting whose values are <c>Off</c>, <c>Report</c> and <c>Enforce</c>.</summary>
    public const string AccessMode = "Access:Mode";

    /// <summary>The setting with the silos' key.</summary>
    public const string SiloKey = "SiloKey";

    private const string Section = "MultiDc";
    private const string CaFile = "Tls:CaFile";
    private const string CertificateFile = "Tls:CertificateFile";

    private static readonly StringComparer AnyCase = StringComparer.OrdinalIgnoreCase;
    private static readonly string[] NamesInTls = [.. typeof(TlsSettings).GetProperties().Select(static one => one.Name)];
    private static readonly string[] NamesInAccess = ["Mode", "Administrators", "OrleansInterfaces", "UnsafeSenders"];

    // These sections of "multidc run" have a CertificateFile of their own.
    private static readonly string[] SectionsOfPorts = ["Web", "ConsulApi"];

    /// <summary>The settings of TLS that make a process safer, with the values that it uses.</summary>
    public static Dictionary<string, string> UsedBy(TlsSettings tls) => new(AnyCase)
    {
        [CaFile] = tls.CaFile,
        [CertificateFile] = tls.CertificateFile,
        ["Tls:IssuersFile"] = tls.IssuersFile,
        ["Tls:RevokedFile"] = tls.RevokedFile,
    };

    /// <summary>Finds such settings anywhere in a configuration.</summary>
    /// <param name="configuration">The configuration that has the section <c>MultiDc</c>.</param>
    /// <param name="used">The settings to look for, with the values that the process uses after code has had its say. Empty: off.</param>
    /// <param name="isShared">
    /// True if the configuration is an application's. Its own sections may have our names, so only those count that look exactly like ours.
    /// </param>
    /// <returns>A sentence for each, with the place where it belongs.</returns>
    public static IEnumerable<string> Find(IConfiguration configuration, IReadOnlyDictionary<string, string> used, bool isShared)
    {
        foreach (var (path, value) in configuration.AsEnumerable(makePathsRelative: true).OrderBy(static one => one.Key, AnyCase))
        {
            // Variables of the environment and flat keys have other separators.
            var words = path.Split([':', '.', '_'], StringSplitOptions.RemoveEmptyEntries);
            if (string.IsNullOrEmpty(value) || used.Keys.FirstOrDefault(name => IsSetting(name, words, value)) is not { } setting
                || AnyCase.Equals(path, $"{Section}:{setting}") || AnyCase.Equals(value, used[setting]))
            {
                continue;
            }

            var namesUs = words.Any(static word => Spelling.DistanceOf(word.ToUpperInvariant(), "MULTIDC") <= 2);
            var (isAtTop, isLikeOurs) = (words.Length <= setting.Split(':').Length, IsLikeOurs(configuration, path, words, setting));
            var problem = $"{path} has no effect there. It belongs in the section {Section}, as {Section}:{setting}";
            if (!isShared && (namesUs || isLikeOurs || (isAtTop && !SectionsOfPorts.Contains(words[0], AnyCase))))
            {
                yield return problem;
            }
            else if (isShared && (namesUs || (isAtTop && isLikeOurs)) && IsLeftOff(configuration, setting, used[setting]))
            {
                var off = setting == AccessMode ? $"{Section}:{AccessMode} to Off" : $"{Section}:{SwitchOf(setting)} to \"\"";
                yield return $"{problem}. If it is not meant for {Section}, set {off}";
            }
        }
    }

    /// <summary>The settings below <c>MultiDc:Tls</c> that the binder ignores. Clients only log other such mistakes.</summary>
    public static IEnumerable<string> FindInTls(IConfiguration configuration)
    {
        var tls = configuration.GetSection($"{Section}:Tls");
        return string.IsNullOrEmpty(tls.Value) ? SettingsSection.Ignored(tls, typeof(TlsSettings), [])
            : [SettingsSection.DescribeValue(tls, typeof(TlsSettings))];
    }

    private static bool IsSetting(string setting, string[] words, string value) => setting == AccessMode
        ? (AnyCase.Equals(value, "Enforce") || AnyCase.Equals(value, "Report"))
            && (string.Concat(words.TakeLast(2)).EndsWith("AccessMode", StringComparison.OrdinalIgnoreCase)
                || AnyCase.Equals(words.LastOrDefault(), "Access"))
        : AnyCase.Equals(words.LastOrDefault(), setting.Split(':')[^1]);

    // Its section has our name and only our settings. A certificate without a CA is more likely that of a web server.
    private static bool IsLikeOurs(IConfiguration configuration, string path, string[] words, string setting)
    {
        if (setting.Split(':') is not [var name, _])
        {
            return true;
        }

        if (ConfigurationPath.GetParentPath(path) is not { } parent || words is not [.., var section, _] || !AnyCase.Equals(section, name))
        {
            return false;
        }

        string[] siblings = [.. configuration.GetSection(parent).GetChildren().Select(static one => one.Key)];
        return siblings.All(one => (setting == AccessMode ? NamesInAccess : NamesInTls).Contains(one, AnyCase))
            && (SwitchOf(setting) != CaFile || (siblings.Contains("CaFile", AnyCase) && siblings.Contains("CertificateFile", AnyCase)));
    }

    // The process goes without it, and the section MultiDc does not say that it should.
    private static bool IsLeftOff(IConfiguration configuration, string setting, string used) =>
        (used.Length == 0 || (setting == AccessMode && used == "Report"))
        && !configuration.GetSection(Section).AsEnumerable(makePathsRelative: true).Any(said =>
            AnyCase.Equals(said.Key, SwitchOf(setting)) && (string.IsNullOrEmpty(said.Value) || AnyCase.Equals(said.Value, "Off")));

    private static string SwitchOf(string setting) => setting == CertificateFile ? CaFile : setting;
}

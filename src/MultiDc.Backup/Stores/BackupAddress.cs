namespace MultiDc.Backup.Stores;

/// <summary>Where backups go: a folder, <c>s3://BUCKET/FOLDER</c> or <c>azure://ACCOUNT/CONTAINER/FOLDER</c>. It has no secret.</summary>
public sealed class BackupAddress
{
    private const string AzureHost = ".blob.core.windows.net";
    private const string NoSecrets = "Credentials belong in the environment, or in a file";

    private BackupAddress(string scheme, string host, string path) => (Scheme, Host, Path) = (scheme, host, path);

    /// <summary>Such as <c>s3</c>. A folder has <c>file</c>.</summary>
    public string Scheme { get; }

    /// <summary>The bucket, or the account.</summary>
    public string Host { get; }

    /// <summary>The rest. In a service, it is empty or ends with <c>/</c>.</summary>
    public string Path { get; }

    /// <summary>From <c>?region=</c>.</summary>
    public string? Region { get; private set; }

    /// <summary>From <c>?endpoint=</c>: another server than the maker's.</summary>
    public Uri? Endpoint { get; private set; }

    /// <summary>From <c>?identity=machine</c>: the maker's library may look for credentials, also at the metadata service.</summary>
    public bool UsesMachineIdentity { get; private set; }

    internal bool IsFolder => Scheme == "file";

    /// <inheritdoc/>
    public override string ToString() => IsFolder ? Path : $"{Scheme}://{Host}/{Path}".TrimEnd('/');

    /// <summary>True if the text is not meant as the path of a folder.</summary>
    internal static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal) || IsConnectionString(text);

    /// <exception cref="BackupException">It is none. The message does not repeat the text, which may have a secret.</exception>
    internal static BackupAddress Parse(string text)
    {
        if (IsConnectionString(text))
        {
            throw Wrong($"it is a connection string. Write azure://ACCOUNT/CONTAINER/FOLDER. {NoSecrets}");
        }

        var (scheme, rest) = text.Trim().Split("://", 2) is [var first, var second] ? (first.ToLowerInvariant(), second) : ("file", text);
        if (scheme == "file")
        {
            return string.IsNullOrWhiteSpace(rest) || rest.Contains('\0', StringComparison.Ordinal) ? throw Wrong("it names no folder")
                : rest.Split(':')[0].ToLowerInvariant() is "s3" or "azure" && rest.Contains(':', StringComparison.Ordinal)
                    ? throw Wrong("two slashes must follow the colon, as in s3://BUCKET/FOLDER")
                : new(scheme, "", System.IO.Path.GetFullPath(rest));
        }

        if (rest.Contains('@', StringComparison.Ordinal))
        {
            throw Wrong($"it has a user or a password. {NoSecrets}");
        }

        var pieces = rest.Split('?', 2);
        var names = pieces[0].Split('/', StringSplitOptions.RemoveEmptyEntries);
        if (scheme == "https" && names is [var account, ..] && account.EndsWith(AzureHost, StringComparison.OrdinalIgnoreCase))
        {
            (scheme, names[0]) = ("azure", account[..^AzureHost.Length]);
        }

        if (scheme is "http" or "https" || names.Length < (scheme == "azure" ? 2 : 1) || !names.Append(scheme).All(IsPlain))
        {
            throw Wrong("write s3://BUCKET/FOLDER or azure://ACCOUNT/CONTAINER/FOLDER, with letters, digits, '-', '_' and '.'. "
                + "For another server add ?endpoint=https://HOST:PORT");
        }

        var address = new BackupAddress(scheme, names[0], string.Concat(names.Skip(1).Select(static name => name + '/')));
        Array.ForEach(pieces is [_, var query] ? query.Split('&', StringSplitOptions.RemoveEmptyEntries) : [], address.Set);
        return address;
    }

    private static bool IsConnectionString(string text) => text.Contains("AccountKey=", StringComparison.OrdinalIgnoreCase)
        || text.Contains("SharedAccessSignature=", StringComparison.OrdinalIgnoreCase);

    private static bool IsPlain(string name) =>
        name.Trim('.').Length > 0 && name.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.');

    private static BackupException Wrong(string why) => new(BackupError.InvalidArgument, $"the address of the backups is wrong: {why}");

    private void Set(string option)
    {
        switch (option.Split('=', 2) is [var name, var value] ? (name.ToLowerInvariant(), Uri.UnescapeDataString(value)) : ("", ""))
        {
            case ("region", var region) when IsPlain(region):
                Region = region;
                break;
            case ("identity", "machine"):
                UsesMachineIdentity = true;
                break;
            case ("endpoint", var url) when Uri.TryCreate(url, UriKind.Absolute, out var endpoint)
                && endpoint is { Scheme: "http" or "https", UserInfo: "", Query: "" }:
                Endpoint = endpoint;
                break;
            default:
                throw Wrong($"only region=NAME, endpoint=https://HOST:PORT and identity=machine may follow the '?'. {NoSecrets}");
        }
    }
}

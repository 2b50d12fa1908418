using System.CommandLine;
using MultiDc.Backup.Azure;
using MultiDc.Backup.Chains;
using MultiDc.Backup.S3;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;

namespace MultiDc.Host.Backups;

/// <summary>The options of commands for backups at an address. Each command adds those that it needs.</summary>
internal sealed class BucketOptions(Surroundings surroundings)
{
    public static readonly IBackupStoreProvider[] Providers = [new S3Backups(), new AzureBackups()];

    public Option<string[]?> KeyFiles { get; } = new("--key-file")
    {
        Description = "The file that contains the encryption key for a backup address. Specify the option again for each earlier "
            + "key.",
        HelpName = "file",
    };

    public Option<string?> CredentialsFile { get; } = new("--credentials-file")
    {
        Description = "A file with the credentials for a backup address, as NAME=VALUE lines. Default: environment "
            + "variables.",
        HelpName = "file",
    };

    public Option<string?> At { get; } = new("--at")
    {
        Description = $"Use the latest restore point at or before this time, such as {TypedTime.Examples}. Applies only to a backup "
            + "address. Default: the newest.",
        HelpName = "time",
    };

    public Option<string?> System { get; } = new("--system")
    {
        Description = "The system to use when a backup address contains several, as shown by 'multidc backup list'.", HelpName = "id",
    };

    /// <summary>False if the place is a folder of ordinary backups, or may become one.</summary>
    public bool IsAddress(ParseResult parsed, string place) => BackupAddress.IsUrl(place) || (place.Length > 0 && Bucket.IsIn(place))
        || (new Option[] { KeyFiles, CredentialsFile, At, System }.FirstOrDefault(one => parsed.GetResult(one) is not null) is { } given
            && (!Directory.Exists(Path.Combine(place, "backups")) ? true : throw new CommandException(
                ExitCode.WrongUsage,
                $"{place} contains folder backups, which have no encryption keys or restore points, so {given.Name} cannot be used")));

    public Bucket Open(ParseResult parsed, string place)
    {
        var address = BackupAddress.Parse(place);
        var open = Bucket.OpenerOf(address, Providers, parsed.GetValue(CredentialsFile), surroundings.Variable);
        return new(address, open, ObjectCodec.OfFiles(parsed.GetValue(KeyFiles) ?? []), surroundings.Time);
    }

    public PointQuery QueryOf(ParseResult parsed, string[]? keyspaces, string? id = null)
    {
        var at = id is null ? parsed.GetValue(At) is { } typed
                ? TypedTime.Parse(typed, surroundings.Time.GetUtcNow(), surroundings.Time.LocalTimeZone) : (DateTimeOffset?)null
            : ChainFetch.TimeOf(id)
                ?? throw new CommandException(ExitCode.WrongUsage, "--backup takes only an id that a restore has printed. Use --at");
        return new(at, keyspaces is [] ? null : keyspaces, parsed.GetValue(System), MayBeInGap: id is not null);
    }
}

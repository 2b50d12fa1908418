using System.Globalization;
using Microsoft.Extensions.Options;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary><see cref="BackupSettings"/>, after they were checked.</summary>
internal sealed record BackupPlan(BackupAddress Address, Func<IBackupStore> Open, ObjectCodec Codec)
{
    // After failures, points are tried only every five minutes.
    private static readonly TimeSpan Lateness = TimeSpan.FromMinutes(10);

    private const long UsualReadBackRate = 20_000_000;

    private static readonly TimeSpan Forever = TimeSpan.FromDays(36600);

    public required TimeSpan Every { get; init; }

    public required TimeSpan Keep { get; init; }

    public required TimeSpan PointEvery { get; init; }

    public required TimeSpan VerifyEvery { get; init; }

    public required TimeSpan? At { get; init; }

    public required bool IsContinuous { get; init; }

    public required long? MaxBytesPerSecond { get; init; }

    public required string LockKeyspace { get; init; }

    public long ReadBackBytesPerSecond => MaxBytesPerSecond ?? UsualReadBackRate;

    /// <summary>Describes a setting that is accepted but probably a mistake. Null if there is none.</summary>
    public string? Warning { get; private init; }

    /// <summary>How often old chains are looked for, and the running ones checked.</summary>
    public TimeSpan UpkeepEvery
    {
        get => field > TimeSpan.Zero ? field : TimeSpan.FromTicks(Math.Min(Every.Ticks, TimeSpan.TicksPerHour));
        init;
    }

    /// <summary>Reads the keys. It neither reads credentials nor asks the bucket: a silo starts without them.</summary>
    /// <exception cref="OptionsValidationException">A setting is wrong.</exception>
    public static BackupPlan Read(BackupSettings settings, IEnumerable<IBackupStoreProvider> providers)
    {
        var address = Check("To", () => BackupAddress.Parse(settings.To));
        var open = Check("To", () => Bucket.OpenerOf(address, providers, settings.CredentialsFile, Environment.GetEnvironmentVariable));
        string[] files = [.. settings.KeyFiles.Where(static file => !string.IsNullOrEmpty(file))];
        var codec = (settings.Encryption?.ToLowerInvariant(), files) switch
        {
            ("aes", [_, ..]) or ("none", []) => Check("KeyFiles", () => ObjectCodec.OfFiles(files)),
            ("aes", _) =>
                throw Wrong("KeyFiles", "name a file of 'multidc backup key FILE'. For backups without a key, set Encryption=none"),
            ("none", _) => throw Wrong("Encryption", "it is set to none, but KeyFiles is also set. Remove one of the two"),
            _ => throw Wrong("Encryption", "it must be aes or none"),
        };
        var plan = new BackupPlan(address, open, codec)
        {
            Every = LengthOf("Every", settings.Every, "1s", "366d"),
            Keep = LengthOf("Keep", settings.Keep, "1s", "36600d"),
            PointEvery = LengthOf("PointEvery", settings.PointEvery, "10ms", "5m"),
            VerifyEvery = LengthOf("VerifyEvery", settings.VerifyEvery, "10ms", "366d"),
            At = string.IsNullOrEmpty(settings.At) ? null
                : TimeOnly.TryParseExact(settings.At, ["H:mm", "H:mm:ss"], CultureInfo.InvariantCulture, default, out var at)
                    ? at.ToTimeSpan() : throw Wrong("At", $"{Shown.Quoted(settings.At)} is not a time of day, such as 02:00. It is in UTC"),
            IsContinuous = settings.Continuous,
            MaxBytesPerSecond = string.IsNullOrEmpty(settings.MaxRate) ? null
                : ByteCount.TryParse(settings.MaxRate, out var rate) && rate > 0 ? rate
                : throw Wrong("MaxRate", $"{Shown.Quoted(settings.MaxRate)} is not a number of bytes, such as 20MB"),
            LockKeyspace = settings.LockKeyspace is { } name && Names.IsKeyspace(name) && !Names.IsSystemKeyspace(name) ? name
                : throw Wrong("LockKeyspace", $"the name of a keyspace has {Names.Rule}"),
        };
        return plan.WithWarningAbout(settings);
    }

    /// <summary>Registers have no watch.</summary>
    public ChainKind KindOf(KeyspaceDescriptor keyspace) =>
        IsContinuous && !keyspace.HasRegisters ? ChainKind.Continuous : ChainKind.Scheduled;

    public TimeSpan MaxAgeOf(KeyspaceDescriptor keyspace) => Lateness + (KindOf(keyspace) == ChainKind.Continuous ? default : 1.1 * Every);

    /// <summary>Allows one period between verifications, and another one for the verification itself.</summary>
    public TimeSpan MaxVerifiedAgeOf(KeyspaceDescriptor keyspace) => MaxAgeOf(keyspace) + (2 * VerifyEvery);

    /// <summary>When the chain after this one begins. If several times were missed, one is made up.</summary>
    public DateTimeOffset DueAfter(DateTimeOffset begunAt) =>
        begunAt + Every - (At is { } at ? TimeSpan.FromTicks((begunAt - DateTimeOffset.UnixEpoch - at).Ticks % Every.Ticks) : default);

    // These settings are ambiguous but valid, so they must not stop a silo.
    private BackupPlan WithWarningAbout(BackupSettings settings)
    {
        const string Remedy = "Write it like 30d or 30m, and restart the silo";
        var keep = $"MultiDc:Backup:Keep is {Shown.Quoted(settings.Keep)}";
        var every = $"MultiDc:Backup:Every is {Shown.Quoted(settings.Every)}";
        if (Duration.MayMeanMonths(settings.Keep))
        {
            return this with { Keep = Forever, Warning = $"{keep}, which can mean months or minutes, so no backup is deleted. {Remedy}" };
        }

        if (Duration.MayMeanMonths(settings.Every))
        {
            return this with { Warning = $"{every}, which is read as minutes, not months. {Remedy}" };
        }

        if (Keep < Every)
        {
            return this with { Warning = $"{keep}, but {every}. Set Keep to at least Every (m means minutes), and restart the silo" };
        }

        return this;
    }

    // .NET itself would read 24:00:00 as 24 days, and 10 as ten days.
    private static TimeSpan LengthOf(string name, string? text, string least, string most)
    {
        var unit = TimeSpan.FromMilliseconds(1);
        var length = TimeSpan.TryParseExact(text, [@"h\:mm\:ss", @"d\.hh\:mm\:ss"], CultureInfo.InvariantCulture, out var usual)
            ? (decimal)usual.TotalMilliseconds : Duration.Parse(text?.Trim().ToLowerInvariant() ?? "", unit);
        return length >= Duration.Parse(least, unit) && length <= Duration.Parse(most, unit) ? unit * (double)length.Value
            : throw Wrong(name, $"{Shown.Quoted(text ?? "")} is not a duration from {least} to {most}. Write it like 30s, 12h or 7d");
    }

    private static T Check<T>(string name, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (BackupException exception)
        {
            throw Wrong(name, exception.Message);
        }
    }

    private static OptionsValidationException Wrong(string name, string why) =>
        new("MultiDc", typeof(BackupSettings), [$"MultiDc:Backup:{name}: {why}"]);
}

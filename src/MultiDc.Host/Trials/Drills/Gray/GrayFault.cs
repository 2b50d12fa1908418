using System.Text.Json;

namespace MultiDc.Trials.Drills.Gray;

internal enum GrayKind
{
    None,
    Kill,
    SlowDisk,
    HungDisk,
    FullDisk,
    Starved,
    SlowLink,
    NarrowLink,
    LossyLink,
    FlappingLink,
    CutLink,
    IncomingHang,
    ClientsCut,
    Bulk,
    OverloadDisk,
    OverloadLink,
}

/// <summary>A fault with its size and rhythm, such as <c>slow-disk:ms=600,in=dc2</c>. A setting that does not apply is 0.</summary>
internal sealed class GrayFault
{
    /// <summary>The datacenter that has the leaders when a fault begins.</summary>
    public const string Leading = "dc1";

    private const string Everywhere = "all";
    private const string Steady = "in=dc1,for=0,every=0";
    private const int UsualSeconds = 16;

    // Each kind accepts the settings for which it has a default, and "seconds".
    private static readonly Dictionary<GrayKind, string> Defaults = new()
    {
        [GrayKind.None] = "in=dc1",
        [GrayKind.Kill] = "in=dc1",
        [GrayKind.SlowDisk] = $"ms=600,{Steady}",
        [GrayKind.HungDisk] = Steady,
        [GrayKind.FullDisk] = Steady,
        [GrayKind.Starved] = "in=dc1,for=400,every=500",
        [GrayKind.SlowLink] = $"ms=400,{Steady}",
        [GrayKind.NarrowLink] = $"kbit=128,{Steady}",
        [GrayKind.LossyLink] = $"percent=10,{Steady}",
        [GrayKind.FlappingLink] = "in=dc1,for=500,every=1500",
        [GrayKind.CutLink] = $"to=dc2,{Steady}",
        [GrayKind.IncomingHang] = $"seconds=24,{Steady}",
        [GrayKind.ClientsCut] = Steady,
        [GrayKind.Bulk] = "writers=32,kib=256,kbit=50000,from=dc1",
        [GrayKind.OverloadDisk] = "ms=20,kbit=10000,writers=32,kib=16,times=3,from=dc1,seconds=30",
        [GrayKind.OverloadLink] = "kbit=10000,writers=32,kib=16,times=3,from=dc1,seconds=30",
    };

    private readonly Dictionary<string, string> settings;

    private GrayFault(string name, GrayKind kind, Dictionary<string, string> settings)
    {
        Name = name;
        Kind = kind;
        this.settings = settings;
    }

    /// <summary>The faults of a run that names none. Those that store much data come last.</summary>
    public static IReadOnlyList<string> Table { get; } =
    [
        "none", "kill", "hung-disk", "full-disk", "slow-disk:ms=800,in=dc2", "slow-disk:ms=200", "slow-disk:ms=450", "slow-disk:ms=600",
        "slow-disk:ms=800", "slow-disk:ms=700,in=all", "starved", "slow-link", "flapping-link", "narrow-link", "lossy-link", "clients-cut",
        "cut-link", "incoming-hang", "overload-disk", "overload-link", "bulk:writers=8,kbit=10000", "bulk",
    ];

    public static string KindNames => string.Join(", ", Defaults.Keys.Select(NameOf));

    /// <summary>The fault as the user wrote it.</summary>
    public string Name { get; }

    public GrayKind Kind { get; }

    /// <summary>The datacenter that has the fault. Null if all have it.</summary>
    public string? Victim => settings.TryGetValue("in", out var name) && name != Everywhere ? name : null;

    public string OtherEnd => settings["to"];

    public string WritersDatacenter => settings["from"];

    public int Seconds => Number("seconds");

    public int DelayMs => Number("ms");

    public int Kbit => Number("kbit");

    public int LossPercent => Number("percent");

    public int Writers => Number("writers");

    public int ValueBytes => Number("kib") * 1024;

    public int TimesCapacity => Number("times");

    /// <summary>How long the fault is active in each period.</summary>
    public int ActiveMs => Number("for");

    /// <summary>The period of the fault's rhythm. 0 if the fault is steady.</summary>
    public int PeriodMs => Number("every");

    public bool IsOverload => Kind is GrayKind.OverloadDisk or GrayKind.OverloadLink;

    /// <param name="text">The kind, optionally followed by a colon and settings.</param>
    /// <param name="seconds">Replaces the kind's default duration.</param>
    /// <exception cref="FormatException">The text is not a valid fault.</exception>
    public static GrayFault Parse(string text, int? seconds = null)
    {
        var parts = text.Split(':', 2);
        if (Defaults.Keys.Where(each => NameOf(each) == parts[0]).ToArray() is not [var kind])
        {
            throw new FormatException($"'{parts[0]}' is not a fault. Use one of: {KindNames}");
        }

        var settings = Split(Defaults[kind]).ToDictionary();
        settings["seconds"] = seconds?.ToString() ?? settings.GetValueOrDefault("seconds", $"{UsualSeconds}");
        foreach (var (name, value) in Split(parts.ElementAtOrDefault(1) ?? ""))
        {
            if (!settings.ContainsKey(name))
            {
                throw new FormatException($"{parts[0]} has no setting '{name}'. It has: {string.Join(", ", settings.Keys)}");
            }

            RequireValid(name, value);
            settings[name] = value;
        }

        var fault = new GrayFault(text, kind, settings);
        fault.RequireConsistent();
        return fault;
    }

    private static string NameOf(GrayKind kind) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{kind}");

    private static IEnumerable<KeyValuePair<string, string>> Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries)
        .Select(static setting => setting.Split('=', 2))
        .Select(static pair => KeyValuePair.Create(pair[0], pair.ElementAtOrDefault(1) ?? ""));

    private static void RequireValid(string name, string value)
    {
        if (name is "in" or "to" or "from")
        {
            if (value is not ("dc1" or "dc2" or "dc3") && !(name == "in" && value == Everywhere))
            {
                throw new FormatException($"{name}={value} does not name a datacenter");
            }

            return;
        }

        var most = name switch
        {
            "percent" or "times" => 100,
            "writers" or "kib" => 1_000,
            "seconds" => 3_600,
            "kbit" => 10_000_000,
            _ => 120_000,
        };
        if (!int.TryParse(value, out var number) || number < 1 || number > most)
        {
            throw new FormatException($"{name} must be a whole number from 1 to {most}");
        }
    }

    private void RequireConsistent()
    {
        if (ActiveMs > PeriodMs || (ActiveMs == 0 && PeriodMs > 0))
        {
            throw new FormatException("a rhythm needs both 'for' and 'every', and 'for' must not exceed 'every'");
        }

        if (Victim is null && Kind is GrayKind.Kill or GrayKind.CutLink)
        {
            throw new FormatException($"{NameOf(Kind)} applies to one datacenter only");
        }

        if (Kind == GrayKind.CutLink && Victim == OtherEnd)
        {
            throw new FormatException("'in' and 'to' must name different datacenters");
        }
    }

    private int Number(string name) => int.Parse(settings.GetValueOrDefault(name, "0"));
}

using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>
/// The keys of one application. All begin with its name, so that one right covers them. The braces keep the keys of one grain, or of one
/// cluster, in one shard, so that a batch can change them together. This is a stored format.
/// </summary>
internal sealed class ApplicationKeys(string application)
{
    // With these, the longest key is below the limit of 1,024 bytes.
    private const int MaxGrainBytes = 600;
    private const int MaxNameBytes = 250;
    private const int ReadableRunes = 40;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public string AllReminders => $"{application}/reminders/";

    /// <summary>No key begins with it. So its scan is short, and needs an answer from each shard of hashed keys.</summary>
    public string Unused => $"{application}/unused/";

    public string AllClusters => $"{application}/clusters/";

    public string AllTicks => $"{application}/ticks/";

    /// <summary>The time since which the claims of reminder ticks are complete.</summary>
    public string TickHorizon => $"{application}/ticks";

    public string AllUploads => $"{application}/uploads/";

    public string AllStates => $"{application}/state/";

    public string AllIndexes => $"{application}/index/";

    public string AllOwners => $"{application}/owners/";

    public string AllStreams => $"{application}/streams/";

    public string AllDeadlines => $"{application}/deadlines/";

    /// <summary>The marks of deadlines, which sort by time.</summary>
    public string AllDue => $"{application}/due/";

    /// <summary>The settings of global grains, and what silos report. They share a shard with the silos' locks.</summary>
    public string AllGlobal => $"{application}/global/{{{application}}}/";

    public string GlobalSettings => $"{AllGlobal}settings";

    public string AllConsumers => $"{AllGlobal}consumers/";

    /// <summary>Each key below it is a <see cref="RestoreHold"/>.</summary>
    public string AllHolds => $"{AllGlobal}holds/";

    /// <summary>The silos that run without global grains. They share a shard, so their revisions tell which came first.</summary>
    public string AllRunning => $"{application}/running/{{{application}}}/";

    /// <summary>Exists for a day after a silo began to search for unused parts.</summary>
    public string LastSearch => $"{application}/searched";

    /// <summary>Which grain classes have strings, integers or GUIDs as keys.</summary>
    public string KeyTypes => GrainKeyTypes.KeyOf(application);

    public static bool IsName(string application) => application.Length is > 0 and <= Names.MaxLength
        && application.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    /// <summary>What belongs to a state follows its key, so that a keyspace of ranges has it in the same shard too.</summary>
    public static string PartsOf(string stateKey, Guid id) => $"{stateKey}/{id:N}";

    /// <summary>A key whose first braces are these is in the shard of the grain's claim and states.</summary>
    public static string TagOf(GrainId grain) => $"{{{Part(grain)}}}";

    /// <summary>The grain of a tag. Null if the tag is shortened to a hash, or is not one that <see cref="TagOf"/> returns.</summary>
    public static GrainId? GrainOf(string tag)
    {
        if (tag is not ['{', .. var id, '}'] || id.Split('/') is not [{ Length: > 0 } type, var key])
        {
            return null;
        }

        var grain = new GrainId(new(Unescape(type)), new(Unescape(key)));
        return TagOf(grain) == tag ? grain : null;
    }

    /// <summary>The ID of a grain as in its tag, but never shortened.</summary>
    public static string TextOf(GrainId grain) => $"{Escape(grain.Type.AsSpan())}/{Escape(grain.Key.AsSpan())}";

    /// <summary>Reverses <see cref="TextOf"/>.</summary>
    /// <exception cref="OrleansException">The text has no type and key.</exception>
    public static GrainId ParseGrain(string text) => text.Split('/') is [{ Length: > 0 } type, var key]
        ? new(new(Unescape(type)), new(Unescape(key)))
        : throw new OrleansException($"'{text}' is not the ID of a grain.");

    public static bool IsShortened(string tag) => tag.Contains("%%", StringComparison.Ordinal);

    /// <summary>What follows the tag in the key of a state with this name.</summary>
    public static string SuffixOfState(string name) => $"}}/{Part(name)}";

    public static string StatePart(string parts, int number) => $"{parts}/{number:D2}";

    public static string OpenUpload(string parts) => $"{parts}/open";

    public static string HolderOf(string stateKey) => $"{stateKey}/holder";

    /// <summary>The state and the id of a part, or of the key "open" beside it. Null for other keys.</summary>
    public static (string State, Guid Id)? OwnerOfPart(string key) =>
        key.Split('/') is [.., [.., '}'], _, var text, _] segments && Guid.TryParseExact(text, "N", out var id)
            ? (string.Join('/', segments[..^2]), id)
            : null;

    public string UploadOf(string parts) => AllUploads + parts[AllStates.Length..];

    public string PartsOfUpload(string upload) => AllStates + upload[AllUploads.Length..];

    public string StatesOf(GrainId grain) => $"{application}/state/{{{Part(grain)}}}/";

    /// <summary>The prefix of the states of a type, except for those under <see cref="ShortenedStatesOf"/>.</summary>
    public string StatesOf(GrainType type) => $"{AllStates}{{{Escape(type.AsSpan())}/";

    /// <summary>The prefix of a type's states with shortened IDs. Null unless shortening also cuts the type's name.</summary>
    public string? ShortenedStatesOf(GrainType type)
    {
        var runes = $"{Escape(type.AsSpan())}/".EnumerateRunes().ToArray();
        return runes.Length > ReadableRunes ? $"{AllStates}{{{string.Concat(runes.Take(ReadableRunes))}%%" : null;
    }

    public string State(GrainId grain, string name) => StatesOf(grain) + Part(name);

    public string CopyMarksOf(GrainId grain) => $"{application}/copied/{{{Part(grain)}}}/";

    /// <summary>Exists if this state must not be copied from another provider any more.</summary>
    public string CopyMark(GrainId grain, string name) => $"{application}/copied/{{{Part(grain)}}}/{Part(name)}";

    /// <summary>Reminders are sorted by the grain's hash, because silos ask for ranges of hashes.</summary>
    public string RemindersAt(uint hash) => $"{AllReminders}{hash:X8}";

    public string RemindersOf(GrainId grain) => $"{RemindersAt(grain.GetUniformHashCode())}/{{{Part(grain)}}}/";

    public string Reminder(GrainId grain, string name) => RemindersOf(grain) + Part(name);

    /// <summary>Exists if this reminder must not be copied from another provider any more.</summary>
    public string ReminderCopyMark(GrainId grain, string name) => $"{application}/copied/{{{Part(grain)}}}/reminders/{Part(name)}";

    public string Deadline(GrainId grain, string name) => $"{AllDeadlines}{{{Part(grain)}}}/{Part(name)}";

    public string LastTick(GrainId grain, string name) => $"{AllTicks}{{{Part(grain)}}}/{Part(name)}";

    public string Cluster(string clusterId) => $"{AllClusters}{{{Part(clusterId)}}}/";

    public string MembershipTable(string clusterId) => $"{Cluster(clusterId)}table";

    public string Heartbeat(string clusterId, SiloAddress silo) => $"{Cluster(clusterId)}alive/{Part(silo.ToParsableString())}";

    public string Activation(string clusterId, GrainId grain) => $"{application}/directory/{Part(clusterId)}/{Part(grain)}";

    /// <summary>The claim on a global grain. It is in the shard of the grain's states.</summary>
    public string Owner(GrainId grain) => $"{AllOwners}{{{Part(grain)}}}";

    /// <summary>The prefix of a type's claims. After the name of a generic type, its arguments follow.</summary>
    public string OwnersOf(string grainType) => $"{AllOwners}{{{Part(grainType)}{(grainType.Contains('`') ? "" : "/")}";

    /// <summary>The name of a lock, not a key.</summary>
    public string SiloLock(string lease) => $"{AllGlobal}silos/{lease}";

    public string RunningSilo(Guid id) => $"{AllRunning}{id:N}";

    public string SiloStatus(string lease) => $"{AllGlobal}status/{lease}";

    /// <summary>The prefix of a hold's arrays of tags. It is not below <see cref="AllGlobal"/>, which silos reread.</summary>
    public string DiscardedBy(string hold) => $"{application}/discarded/{{{application}}}/{hold}/";

    /// <summary>Each version of a class has its own key, so that two versions can run side by side.</summary>
    public string Consumer(ImplicitConsumer consumer) =>
        $"{AllConsumers}{Part(consumer.Type)}/{Convert.ToHexStringLower(SHA256.HashData(StoredValue.ToJson(consumer)), 0, 8)}";

    private static string Part(GrainId grain) => Shorten(TextOf(grain), MaxGrainBytes);

    private static string Part(string name) => Shorten(Escape(Strict.GetBytes(name)), MaxNameBytes);

    // The ids of grains are bytes, which need not be text.
    private static string Escape(ReadOnlySpan<byte> part)
    {
        var isText = Utf8.IsValid(part);
        var escaped = new StringBuilder(part.Length);
        foreach (var c in (isText ? Encoding.UTF8 : Encoding.Latin1).GetString(part))
        {
            var isSpecial = c is '%' or '/' or '{' or '}' or < ' ' || (!isText && !char.IsAscii(c));
            _ = isSpecial ? escaped.Append($"%{(int)c:X2}") : escaped.Append(c);
        }

        return escaped.ToString();
    }

    private static byte[] Unescape(string part)
    {
        var bytes = Encoding.UTF8.GetBytes(part.Replace("+", "%2B", StringComparison.Ordinal));
        return System.Net.WebUtility.UrlDecodeToBytes(bytes, 0, bytes.Length)!;
    }

    // No escaped text contains %%, so a shortened part never equals a whole one.
    private static string Shorten(string part, int maxBytes) => Encoding.UTF8.GetByteCount(part) <= maxBytes
        ? part
        : $"{string.Concat(part.EnumerateRunes().Take(ReadableRunes))}%%{Convert.ToHexString(SHA256.HashData(Strict.GetBytes(part)))}";
}

using System.Globalization;
using System.Text;
using System.Text.Unicode;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>
/// The keys of one copy of an index, whose ID <see cref="IndexIds"/> describes. Entries and marks have the grain's tag, so they are in the
/// shard of its state. This is a stored format.
/// <code>
/// APP/index/ID/e/VALUE/{TYPE/KEY}  an entry: the grain may have this value
/// APP/index/ID/m/{TYPE/KEY}        a mark: the grain's entry may be missing
/// APP/index/ID/b/{NUMBER}          the progress of a build in the shard of this tag
/// APP/index/workers/ID             the silo that builds and repairs the index
/// APP/index/audits/ID              the result of the daily audit
/// APP/index/audits/ID/BUILD        the first audit by a build of the application
/// </code>
/// </summary>
internal sealed class IndexKeys(ApplicationKeys application, string id)
{
    public const int MaxNameLength = 40;

    public string Id => id;

    public string Prefix { get; } = $"{application.AllIndexes}{id}/";

    public string AllEntries => $"{Prefix}e/";

    public string AllMarks => $"{Prefix}m/";

    public string AllProgress => $"{Prefix}b/";

    // These are outside the prefix, where a change would reset the trackers.
    public string Worker => $"{application.AllIndexes}workers/{id}";

    public string Audit => $"{application.AllIndexes}audits/{id}";

    public string AllAuditsOfBuilds => $"{Audit}/";

    public static bool IsName(string name) =>
        name.Length is > 0 and <= MaxNameLength && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    public static string IdOf(string name, int version) => string.Create(CultureInfo.InvariantCulture, $"{name}.{version}");

    public string Entry(IndexValue value, string tag) => $"{AllEntries}{value.Text}/{tag}";

    public string AuditOfBuild(string build) => AllAuditsOfBuilds + build;

    public string Mark(string tag) => AllMarks + tag;

    public string Progress(int number) => string.Create(CultureInfo.InvariantCulture, $"{AllProgress}{{{number}}}");

    public TrackedIndex Tracking(GrainType type, string stateName) =>
        new(Prefix, application.StatesOf(type), ApplicationKeys.SuffixOfState(stateName));

    /// <summary>The grain's tag in an entry or a mark. Null if the key has no valid one.</summary>
    public static string? TagOf(ReadOnlySpan<byte> key)
    {
        var start = key.IndexOf((byte)'{');
        var tag = start >= 0 && Utf8.IsValid(key) ? Encoding.UTF8.GetString(key[start..]) : "";
        return StateKey.IsTag(tag) ? tag : null;
    }
}

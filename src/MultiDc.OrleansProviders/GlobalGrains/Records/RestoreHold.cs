using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>
/// A restore's order to keep grains inactive while it writes their keys. The restore keeps renewing this record, which otherwise expires.
/// MultiDc.Backup writes it, and waits for <see cref="SiloReport.Holds"/>.
/// </summary>
/// <param name="Grains">The tags of the grains. An entry without the closing brace stands for all tags that begin with it.</param>
/// <param name="Discards">True if <see cref="ApplicationKeys.DiscardedBy"/> lists grains that must not write when deactivated.</param>
internal sealed record RestoreHold(string[] Grains, bool Discards)
{
    private readonly HashSet<string> tags = [.. Grains];
    private readonly string[] prefixes = [.. Grains.Where(static one => !one.EndsWith('}'))];

    public bool Covers(GrainId grain)
    {
        var tag = ApplicationKeys.TagOf(grain);
        return tags.Contains(tag) || Array.Exists(prefixes, prefix => tag.StartsWith(prefix, StringComparison.Ordinal));
    }
}

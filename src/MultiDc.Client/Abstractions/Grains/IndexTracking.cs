using System.ComponentModel;
using System.Text;

namespace MultiDc.Grains;

/// <summary>
/// Names the keys of an index and the keys that it describes. This is the store's part of grain indexes; applications use
/// <c>GrainIndex</c> instead.
/// </summary>
/// <remarks>
/// A shard with an <see cref="IndexTracker"/> for the index applies two rules to every change whose batch does not list the index in
/// <see cref="BatchOperation.Maintains"/>. Writing a state key also writes its <i>mark</i>, which is <see cref="MarksPrefix"/> followed by
/// the key's <c>{tag}</c>. Changing a key under <see cref="IndexPrefix"/> resets the tracker.
/// </remarks>
/// <param name="IndexPrefix">The prefix of the index's own keys. It ends with a slash and contains no brace.</param>
/// <param name="StatePrefix">The prefix of the state keys. It ends within their tag.</param>
/// <param name="StateSuffix">The rest of a state key from the closing brace of its tag.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.TrackedIndex")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TrackedIndex(
    [property: Id(0)] string IndexPrefix, [property: Id(1)] string StatePrefix, [property: Id(2)] string StateSuffix)
{
    /// <summary>The maximum number of trackers in a shard. Part of the replicated contract.</summary>
    public const int MaxOfShard = 64;

    /// <summary>The maximum number of indexes that one batch maintains.</summary>
    public const int MaxOfBatch = 8;

    /// <summary>The prefix of the marks.</summary>
    public string MarksPrefix => IndexPrefix + "m/";

    /// <summary>Null if it is well formed.</summary>
    internal static string? DescribeProblem(TrackedIndex? index)
    {
        if (index is not { IndexPrefix: { } own, StatePrefix: { } states, StateSuffix: { } suffix }
            || !IsKeyPart(own) || !IsKeyPart(states) || !IsKeyPart(suffix))
        {
            return $"the prefixes and the suffix of an index must be valid text of 1 to {KeyLimits.MaxKeyBytes} bytes";
        }

        if (!own.EndsWith('/') || own.AsSpan().ContainsAny('{', '}') || states.StartsWith(own, StringComparison.Ordinal))
        {
            return "the prefix of an index must end with a slash, contain no brace, and not cover its state keys";
        }

        var tag = states.IndexOf('{', StringComparison.Ordinal);
        if (tag < 0 || tag == states.Length - 1 || states.Contains('}', StringComparison.Ordinal) || !suffix.StartsWith('}'))
        {
            return "the prefix of an index's state keys must end within their {tag}, and their suffix must begin with its closing brace";
        }

        return null;
    }

    // Other text would not survive the log's UTF-8 unchanged.
    private static bool IsKeyPart(string text) =>
        text.Length > 0 && Encoding.UTF8.GetByteCount(text) <= KeyLimits.MaxKeyBytes
        && (!text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF') || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text);
}

/// <summary>What a shard knows about an index. While it is complete, every state key of the shard has its entry or a mark.</summary>
/// <param name="Index">The index.</param>
/// <param name="Generation">The revision at which the tracker was installed or last reset.</param>
/// <param name="IsComplete">True if a build of this generation has finished.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.IndexTracker")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record IndexTracker(
    [property: Id(0)] TrackedIndex Index, [property: Id(1)] Revision Generation, [property: Id(2)] bool IsComplete);

/// <summary>What a <see cref="TrackOperation"/> does.</summary>
internal enum TrackerStep
{
    /// <summary>Creates an incomplete tracker, unless it exists.</summary>
    Install,

    /// <summary>Completes the tracker if it still has the given generation.</summary>
    Complete,

    /// <summary>Removes the tracker if it exists.</summary>
    Remove,
}

/// <summary>
/// Changes an <see cref="IndexTracker"/> in one shard. It requires write permission on both prefixes of the index. It is rejected as
/// <see cref="RejectionReason.PreconditionFailed"/> if the shard tracks other state keys under that index prefix, or another generation.
/// </summary>
/// <param name="Key">Any key of the shard. It is not changed.</param>
/// <param name="Step">The change.</param>
/// <param name="Index">The index.</param>
/// <param name="Generation">The generation to complete.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.TrackOperation")]
internal sealed record TrackOperation(
    ReadOnlyMemory<byte> Key, [property: Id(0)] TrackerStep Step, [property: Id(1)] TrackedIndex Index,
    [property: Id(2)] Revision Generation = default) : WriteOperation(Key);

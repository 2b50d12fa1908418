using System.Security.Cryptography;
using System.Text;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>
/// Identifies the function from a state's bytes to its indexed value. Silos share the stored copy of an index only if their fingerprints
/// are equal. A needless difference costs a build, so the way in which it is computed may change between releases.
/// </summary>
/// <param name="Value">A hash of everything that <see cref="SelectorSlice"/> has found.</param>
/// <param name="Build">A hash that changes with every build of the application.</param>
/// <param name="MayVary">True if deserialization or the selector may read a clock, a counter or a random number.</param>
/// <param name="VaryingCall">A member through which the selector itself reads a clock or a random number. Null if there is none.</param>
internal sealed record IndexFingerprint(string Value, string Build, bool MayVary, string? VaryingCall)
{
    public const int Length = 12;

    /// <summary>Why the code could not be described. The value then is that of the build.</summary>
    public string? Failure { get; private init; }

    /// <summary>Null if reading a state uses no clock.</summary>
    public SelectedTimes? Times { get; private init; }

    /// <param name="code">The application.</param>
    /// <param name="state">The type of the state.</param>
    /// <param name="select">The application's selector.</param>
    /// <param name="readers">The serializer and its settings.</param>
    public static IndexFingerprint Of(ApplicationCode code, Type state, Delegate select, params object?[] readers)
    {
        var slice = new SelectorSlice(code);
        var build = Hash(code.Build);
        try
        {
            var lines = slice.Describe(state, select, readers);
            return new(Hash(string.Join('\n', lines)), build, slice.MayVary, slice.VaryingCall)
            {
                Times = slice.MayVary ? new(slice.SelectedFields) : null,
            };
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // Reflection can fail on code that never runs, such as that of an optional dependency. The silo must start anyway.
            return new(build, build, MayVary: true, slice.VaryingCall) { Failure = exception.Message };
        }
    }

    public static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, Length / 2);
}

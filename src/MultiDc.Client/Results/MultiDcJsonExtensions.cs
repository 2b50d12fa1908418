using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client;

/// <summary>Chooses how System.Text.Json writes results.</summary>
public static class MultiDcJsonExtensions
{
    /// <summary>
    /// Writes results as release 0.2.0 did, for routes whose callers rely on that: keys and values in base64, revisions as objects, and no
    /// <c>outcome</c>. Reading does not change. Call it after you have added source-generated contexts. It turns reflection on.
    /// </summary>
    /// <returns>The same options.</returns>
    /// <exception cref="InvalidOperationException">The options have been used, so they cannot change.</exception>
    public static JsonSerializerOptions UseMultiDc02Results(this JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);

        // A source-generated context lacks the types that only this form writes, such as LeaseId.
        options.TypeInfoResolver =
            JsonTypeInfoResolver.Combine(new PlainResultResolver(), options.TypeInfoResolver, new DefaultJsonTypeInfoResolver());
        return options;
    }
}

using System.Collections;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>A stored member that Newtonsoft.Json has not set.</summary>
/// <param name="Owner">The object that it was reading.</param>
/// <param name="Contract">The contract of that object.</param>
/// <param name="Name">The stored name.</param>
/// <param name="Token">Has the position. Its dates and numbers may have been changed by parsing.</param>
/// <param name="Getter">The property of that name, if it only shows a field.</param>
internal sealed record SkippedMember(object Owner, JsonObjectContract Contract, string Name, JToken? Token, JsonProperty? Getter)
{
    /// <summary>False if nothing is known to be missing, now that the whole state has been read.</summary>
    public bool IsMissing() => Getter is null || Contracts.TryGet(() => Lacks(Getter.ValueProvider!.GetValue(Owner))) is true;

    private bool Lacks(object? shown)
    {
        var type = Nullable.GetUnderlyingType(Getter!.PropertyType!) ?? Getter.PropertyType!;
        if (Token is null || Scalars.Includes(type))
        {
            return Token?.ToObject(type) is { } stored && (shown is null || !Scalars.AreSame(stored, shown));
        }

        var hasContent = Token is JObject content
            ? content["$values"]?.HasValues ?? content.Properties().Any(static one => one.Name is not ("$id" or "$type"))
            : Token.HasValues;
        return hasContent && (shown is null || (shown is IEnumerable items && Collections.IsEmpty(items)));
    }
}

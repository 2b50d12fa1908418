using System.Globalization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>The <c>$id</c> of each object in one read or write. Newtonsoft.Json's own table is not accessible.</summary>
internal sealed class ObjectIds : IReferenceResolver
{
    public Dictionary<string, object> Read => field ??= [];

    public Dictionary<object, string> Written => field ??= new(ReferenceEqualityComparer.Instance);

    public IJsonLineInfo? Reader { get; set; }

    /// <summary>The ends of the references to objects that were not read, because a skipped member defines them.</summary>
    public List<(int Line, int Position)> Missed => field ??= [];

    public void AddReference(object context, string reference, object value) => Read[reference] = value;

    public object ResolveReference(object context, string reference)
    {
        if (!Read.TryGetValue(reference, out var value))
        {
            Missed.Add((Reader!.LineNumber, Reader.LinePosition));
        }

        return value!;
    }

    public bool IsReferenced(object context, object value) => Written.ContainsKey(value);

    public string GetReference(object context, object value)
    {
        if (!Written.TryGetValue(value, out var id))
        {
            id = Written[value] = (Written.Count + 1).ToString(CultureInfo.InvariantCulture);
        }

        return id;
    }
}

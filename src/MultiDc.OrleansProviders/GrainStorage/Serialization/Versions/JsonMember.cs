using System.Text.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>An unknown member of ordinary JSON or of an exact copy.</summary>
/// <param name="Source">The stored state that it comes from.</param>
/// <param name="Name">Its name.</param>
/// <param name="Section">The section in which an exact copy has it, or would have it.</param>
/// <param name="Value">Its value as it is stored.</param>
/// <param name="Definitions">All stored objects by their ids.</param>
internal sealed record JsonMember(
    StoredSource Source, string Name, string Section, JsonElement Value, Dictionary<string, JsonElement> Definitions)
    : UnknownMember(Source, Name)
{
    public override string Fingerprint => $"{Name}:{Value.GetRawText()}";
}

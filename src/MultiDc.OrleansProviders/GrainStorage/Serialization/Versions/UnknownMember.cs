namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>The forms in which a state is stored.</summary>
internal enum StoredForm
{
    Json,
    Exact,
    Binary,
}

/// <summary>A stored member that the class does not have, because another version has added it or this one has removed it.</summary>
/// <param name="Source">The stored state that it comes from.</param>
/// <param name="Name">Its name, or its <c>[Id]</c> in the binary format.</param>
internal abstract record UnknownMember(StoredSource Source, string Name)
{
    /// <summary>Equal for two members of one source that have the same name and value.</summary>
    public abstract string Fingerprint { get; }

    public static bool AreSame(UnknownMember[] one, UnknownMember[] other) =>
        one.Select(static member => member.Fingerprint).SequenceEqual(other.Select(static member => member.Fingerprint));
}

/// <summary>A stored state with unknown members. Their values may refer to each other, and to the objects that were read.</summary>
/// <param name="form">The form in which their values are kept.</param>
/// <param name="objects">The objects of the current state, by the ids that they have in the stored one.</param>
internal sealed class StoredSource(StoredForm form, Dictionary<string, object> objects)
{
    public StoredForm Form => form;

    public Dictionary<string, object> Objects => objects;
}

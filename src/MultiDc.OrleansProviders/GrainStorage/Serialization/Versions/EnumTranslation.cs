namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>Gives the enum values of one read the numbers of this version, and notes those that this version has no name for.</summary>
internal sealed class EnumTranslation(StoredEnums enums)
{
    private readonly HashSet<EnumEntry> encountered = [];

    public bool IsRenumbered => enums.Numbers.Count > 0;

    /// <summary>The values that were read although this version has no name for them.</summary>
    public EnumTable Encountered => new([.. encountered]);

    /// <summary>For a reader that does not see the single values.</summary>
    public void EncounterAll() => encountered.UnionWith(enums.Foreign);

    public object Translate(object stored)
    {
        var (type, number) = (stored.GetType(), EnumTable.NumberOf(stored));
        if (!StoredEnums.IsFlags(type))
        {
            return Enum.ToObject(type, Translate(type, number));
        }

        var flags = 0L;
        for (var rest = number; rest != 0; rest &= unchecked(rest - 1))
        {
            flags |= Translate(type, rest & unchecked(-rest));
        }

        return Enum.ToObject(type, flags);
    }

    private long Translate(Type type, long stored)
    {
        var number = enums.Numbers.GetValueOrDefault((type, stored), stored);
        if (enums.ForeignByNumber.TryGetValue((type, number), out var entry))
        {
            encountered.Add(entry);
        }

        return number;
    }
}

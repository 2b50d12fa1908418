using System.Collections.Concurrent;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>Creates the <see cref="EnumTable"/> of a write, and compares a stored one with the enums of this version.</summary>
internal sealed class StateEnums(StateTypes types)
{
    // Stored data can have any table.
    private const int MaxCachedTables = 1000;

    private readonly ConcurrentDictionary<Type, EnumTable> declared = new();
    private readonly ConcurrentDictionary<string, StoredEnums?> stored = new();

    /// <summary>The enums that these classes declare at any depth, followed by the values that only another version has.</summary>
    public EnumTable TableFor(Type state, HashSet<Type> contained, EnumTable foreign)
    {
        var known = types.DeclaredBy(state);
        var table = DeclaredBy(state);
        foreach (var type in contained)
        {
            if (!known.Contains(type))
            {
                table = Union(table, DeclaredBy(type));
            }
        }

        return Union(table, foreign);
    }

    /// <summary>Null if the table has nothing that this version lacks or numbers differently.</summary>
    public EnumTranslation? TranslationFor(string? text)
    {
        if (text is null)
        {
            return null;
        }

        if (!stored.TryGetValue(text, out var enums))
        {
            enums = Compare(EnumTable.Parse(text));
            if (stored.Count < MaxCachedTables)
            {
                stored[text] = enums;
            }
        }

        return enums is null ? null : new(enums);
    }

    private static EnumTable Union(EnumTable one, EnumTable other) =>
        other.IsEmpty ? one : new([.. one.Entries.UnionBy(other.Entries, static entry => (entry.Type, entry.Name))]);

    private EnumTable DeclaredBy(Type type) => declared.GetOrAdd(
        type,
        static (one, self) =>
            new([.. self.EnumsOf(one).SelectMany(self.EntriesOf).OrderBy(static entry => entry.Type, StringComparer.Ordinal)]),
        this);

    // Those of .NET and Orleans keep their numbers.
    private IEnumerable<Type> EnumsOf(Type type) => types.DeclaredBy(type).Where(static one => one.IsEnum && !Platform.Owns(one));

    private IEnumerable<EnumEntry> EntriesOf(Type type) =>
        Enum.GetNames(type).Select(name => new EnumEntry(types.NameOf(type), name, EnumTable.NumberOf(Enum.Parse(type, name))));

    private StoredEnums? Compare(EnumTable table)
    {
        var enums = new StoredEnums();
        foreach (var entries in table.Entries.GroupBy(static one => one.Type))
        {
            if (Contracts.TryGet(() => types.Resolve(entries.Key)) is NamedType { Type.IsEnum: true } named)
            {
                enums.Add(named.Type, [.. entries], [.. EntriesOf(named.Type)]);
            }
            else
            {
                enums.Foreign.AddRange(entries);
            }
        }

        return enums.Foreign.Count == 0 && enums.Numbers.Count == 0 ? null : enums;
    }
}

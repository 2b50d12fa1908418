namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>
/// How the enums of a stored table differ from those of this version. A value keeps its name. If this version lacks the name, it keeps its
/// number, unless that number now belongs to another stored name: then it gets one that is free.
/// </summary>
internal sealed class StoredEnums
{
    /// <summary>The stored numbers that must be read as other ones.</summary>
    public Dictionary<(Type Enum, long Stored), long> Numbers { get; } = [];

    /// <summary>The values that this version lacks, with the numbers as which it reads them.</summary>
    public List<EnumEntry> Foreign { get; } = [];

    /// <summary>The same, without those whose enum this version lacks.</summary>
    public Dictionary<(Type Enum, long Number), EnumEntry> ForeignByNumber { get; } = [];

    public static bool IsFlags(Type type) => type.IsDefined(typeof(FlagsAttribute), inherit: false);

    public void Add(Type type, EnumEntry[] stored, EnumEntry[] own)
    {
        var ownNumbers = own.ToDictionary(static one => one.Name, static one => one.Number);
        var occupied = stored.Where(one => ownNumbers.ContainsKey(one.Name)).Select(one => ownNumbers[one.Name]).ToHashSet();
        var used = own.Concat(stored).Select(static one => one.Number).ToHashSet();

        // The name of a combination of flags follows from its bits.
        var values = stored.Where(one => !IsFlags(type) || ulong.IsPow2(unchecked((ulong)one.Number)));
        foreach (var aliases in values.GroupBy(static one => one.Number))
        {
            var number = aliases.Key;
            if (aliases.FirstOrDefault(one => ownNumbers.ContainsKey(one.Name)).Name is { } name)
            {
                number = ownNumbers[name];
            }
            else
            {
                if (occupied.Contains(number))
                {
                    number = TakeFree(type, used);
                }

                Foreign.Add(aliases.First() with { Number = number });
                ForeignByNumber[(type, number)] = Foreign[^1];
            }

            if (number != aliases.Key)
            {
                Numbers[(type, aliases.Key)] = number;
            }
        }
    }

    private static long TakeFree(Type type, HashSet<long> used)
    {
        var number = 1L;
        while (used.Contains(number))
        {
            number = IsFlags(type) ? checked(number * 2) : number + 1;
        }

        used.Add(number);
        return EnumTable.NumberOf(Enum.ToObject(type, number)) == number
            ? number
            : throw new OverflowException($"The enum {type} has no free number for a stored value that it lacks. Add that value to it.");
    }
}

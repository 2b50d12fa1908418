namespace MultiDc;

/// <summary>Decides which names are valid. Names are part of grain keys, folders and metrics, so they are plain.</summary>
public static class Names
{
    /// <summary>The longest keyspace or datacenter name, in characters.</summary>
    public const int MaxLength = 63;

    /// <summary>The rule for valid names, for error messages.</summary>
    public const string Rule = "1 to 63 characters of a-z, 0-9, '-' (keyspaces also '.'), beginning with a letter";

    /// <summary>True if this is a valid keyspace name. Names that begin with <c>multidc.</c> are reserved for the system.</summary>
    public static bool IsKeyspace(string name) => IsName(name, allowDot: true);

    /// <summary>Separates a keyspace's name from its incarnation in the names of its shards. Keyspace names cannot contain it.</summary>
    public const char IncarnationMark = '~';

    /// <summary>True if shards can have this name: a keyspace's name, with or without an incarnation.</summary>
    public static bool IsGroup(string name)
    {
        var mark = name.IndexOf(IncarnationMark, StringComparison.Ordinal);
        return mark < 0 ? IsKeyspace(name) : IsKeyspace(name[..mark]) && IncarnationOf(name) > 0;
    }

    /// <summary>The keyspace's name in the name of its shards.</summary>
    public static string KeyspaceOf(string group) => group.IndexOf(IncarnationMark, StringComparison.Ordinal) is >= 0 and var mark ? group[..mark] : group;

    /// <summary>The incarnation in the name of shards. Zero if there is none.</summary>
    public static ulong IncarnationOf(string group) =>
        group.IndexOf(IncarnationMark, StringComparison.Ordinal) is >= 0 and var mark && group.Length > mark + 1 && group[mark + 1] != '0'
        && ulong.TryParse(group.AsSpan(mark + 1), System.Globalization.NumberStyles.None, System.Globalization.CultureInfo.InvariantCulture, out var incarnation) ? incarnation : 0;

    /// <summary>True if this is a valid datacenter name.</summary>
    public static bool IsDatacenter(string name) => IsName(name, allowDot: false);

    /// <summary>True if the keyspace belongs to the system. Users may not create or write it.</summary>
    public static bool IsSystemKeyspace(string name) => name.StartsWith("multidc.", StringComparison.Ordinal);

    internal const string AcceptorPrefix = "multidc.acceptor.";

    /// <summary>True for the hidden groups that keep the registers of a keyspace.</summary>
    internal static bool IsAcceptor(string group) => group.StartsWith(AcceptorPrefix, StringComparison.Ordinal);

    private static bool IsName(string name, bool allowDot)
    {
        if (name.Length is 0 or > MaxLength || !char.IsAsciiLetterLower(name[0]))
        {
            return false;
        }

        foreach (var c in name)
        {
            if (!char.IsAsciiLetterLower(c) && !char.IsAsciiDigit(c) && c != '-' && !(allowDot && c == '.'))
            {
                return false;
            }
        }

        return true;
    }
}

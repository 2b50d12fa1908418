using System.Text;
using MultiDc.Ring;

namespace MultiDc.Testing.Cluster;

/// <summary>Lets the golden text of a ring in any format test both the reader and today's writer.</summary>
public static class StoredRings
{
    /// <summary>Returns what today's writer must produce for the same ring: the same text with the current format number.</summary>
    /// <exception cref="InvalidOperationException">The reader loses or changes something.</exception>
    public static string InCurrentFormat(string stored)
    {
        var expected = $$"""{"format":10{{stored[stored.IndexOf(',', StringComparison.Ordinal)..]}}""";
        var reread = Encoding.UTF8.GetString(RingSnapshotJson.Serialize(RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(stored))));
        return reread == expected ? expected : throw new InvalidOperationException($"{stored} is read as {reread}");
    }
}

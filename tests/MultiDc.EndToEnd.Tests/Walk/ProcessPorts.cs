using System.Globalization;
using System.Net;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>Asks Linux on which ports some processes listen.</summary>
internal static class ProcessPorts
{
    private const string Listening = "0A";
    private const string Unconnected = "07";

    public static IEnumerable<int> DescendantsOf(int process) =>
        from thread in Directory.GetDirectories($"/proc/{process}/task")
        from child in WhileItExists(() => File.ReadAllText($"{thread}/children"))?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? []
        from descendant in DescendantsOf(int.Parse(child)).Prepend(int.Parse(child))
        select descendant;

    /// <summary>Returns lines such as <c>tcp 127.1.0.5:30000</c>.</summary>
    public static IEnumerable<string> Of(int process)
    {
        var files = Directory.GetFiles($"/proc/{process}/fd").Select(static file => WhileItExists(() => new FileInfo(file).LinkTarget));
        var open = files.ToHashSet();
        return
            from table in new[] { "tcp", "tcp6", "udp", "udp6" }
            where File.Exists($"/proc/{process}/net/{table}")
            from line in File.ReadLines($"/proc/{process}/net/{table}").Skip(1)
            let columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            where columns[3] == (table[0] == 't' ? Listening : Unconnected) && open.Contains($"socket:[{columns[9]}]")
            select $"{table[..3]} {EndpointOf(columns[1])}";
    }

    // The address consists of 32-bit words in the machine's byte order.
    private static IPEndPoint EndpointOf(string text)
    {
        var parts = text.Split(':');
        byte[] address = [.. parts[0].Chunk(8).SelectMany(static word => BitConverter.GetBytes(uint.Parse(word, NumberStyles.HexNumber)))];
        return new(new IPAddress(address), int.Parse(parts[1], NumberStyles.HexNumber));
    }

    // Threads and connections end at any time.
    private static string? WhileItExists(Func<string?> read)
    {
        try
        {
            return read();
        }
        catch (IOException)
        {
            return null;
        }
    }
}

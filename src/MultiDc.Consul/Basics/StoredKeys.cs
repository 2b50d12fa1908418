using System.Text;

namespace MultiDc.Consul.Basics;

/// <summary>Where things are in the keyspace. Rights are given by these prefixes. LAYOUT.md describes the values.</summary>
internal static class StoredKeys
{
    public const string Kv = "kv/";
    public const string Lock = "lock/";
    public const string Delay = "delay/";
    public const string Session = "session/";
    public const string Service = "service/";
    public const string Node = "node/";
    public const string Removal = "removal/";

    /// <summary>Written with every change of services and sessions that the next read must see.</summary>
    public const string Version = "version";

    /// <summary>The longest key of Consul's API. The rest of MultiDc's limit is for the prefix.</summary>
    public const int MaxKeyBytes = 1000;

    public static WriteOperation RaiseVersion { get; } = new PutOperation(Bytes(Version), default);

    public static byte[] Bytes(string key) => Encoding.UTF8.GetBytes(key);

    public static WriteOperation Delete(string key) => new DeleteOperation(Bytes(key));

    public static string OfSession(Guid id) => $"{Session}{id:D}";

    public static string OfService(string name) => $"{Service}{Uri.EscapeDataString(name)}/";

    public static string OfNode(string datacenter, string node) => $"{Node}{datacenter}/{Uri.EscapeDataString(node)}";

    public static string OfInstance(string name, string datacenter, string node, string id) =>
        $"{OfService(name)}{datacenter}/{Uri.EscapeDataString(node)}/{Uri.EscapeDataString(id)}";

    /// <summary>The key of a check's result. Escaped parts never contain <c>#</c>.</summary>
    public static string OfResult(string instanceKey, string checkId) => $"{instanceKey}#{Uri.EscapeDataString(checkId)}";
}

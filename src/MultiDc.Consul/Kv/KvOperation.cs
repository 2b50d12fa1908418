using System.Text;
using System.Text.Json;
using MultiDc.Access;

namespace MultiDc.Consul.Kv;

/// <summary>The verbs of Consul's transactions. <c>PUT</c> and <c>DELETE</c> are transactions of one.</summary>
internal enum KvVerb
{
    Get,
    GetOrEmpty,
    GetTree,
    CheckIndex,
    CheckSession,
    CheckNotExists,
    Set,
    Cas,
    Lock,
    Unlock,
    Delete,
    DeleteCas,
    DeleteTree,
}

/// <summary>One operation of a transaction.</summary>
internal sealed record KvOperation(KvVerb Verb, string Key)
{
    private static readonly Dictionary<string, KvVerb> Verbs =
        Enum.GetValues<KvVerb>().ToDictionary(static verb => JsonNamingPolicy.KebabCaseLower.ConvertName(verb.ToString()));

    public ReadOnlyMemory<byte> Value { get; init; }

    public ulong Flags { get; init; }

    public ulong Index { get; init; }

    public string Session { get; init; } = "";

    public bool IsOfTree => Verb is KvVerb.GetTree or KvVerb.DeleteTree;

    public AccessRight Right => Verb >= KvVerb.Set ? AccessRight.Write : AccessRight.Read;

    /// <summary>Reads an item of the body of <c>txn</c>.</summary>
    public static KvOperation Of(JsonFields item)
    {
        var kv = item.Has("KV") ? item.Object("KV").RequireOwnScope()
            : throw RefusedException.BadRequest(
                "each operation of a transaction needs the member KV. Nodes, services and checks are not served");
        var verb = Verbs.TryGetValue(kv.Text("Verb"), out var known) ? known
            : throw RefusedException.BadRequest($"unknown KV verb \"{kv.Text("Verb")}\". There are {string.Join(", ", Verbs.Keys)}");
        var value = kv.Base64("Value");
        return new(verb, RequireKey(kv.Text("Key"), verb is KvVerb.GetTree or KvVerb.DeleteTree))
        {
            Value = value.Length <= KvValue.MaxBytes
                ? value : throw RefusedException.TooLarge($"a value has more than {KvValue.MaxBytes} bytes"),
            Flags = kv.Number("Flags"),
            Index = kv.Number("Index"),
            Session = kv.Text("Session"),
        };
    }

    public static string RequireKey(string key, bool isPrefix) => Encoding.UTF8.GetByteCount(key) switch
    {
        0 when !isPrefix => throw RefusedException.BadRequest("Missing key name"),
        > StoredKeys.MaxKeyBytes and var bytes =>
            throw RefusedException.BadRequest($"the key has {bytes} bytes; at most {StoredKeys.MaxKeyBytes} are allowed"),
        _ => key,
    };
}

using System.CommandLine;

namespace MultiDc.Host.Tests.Interface;

/// <summary>Values whose form the commands check themselves, so that the parser cannot list them.</summary>
internal static class ValueForms
{
    /// <summary>The beginning of a call, and what may follow it.</summary>
    private static readonly (string Call, string[] Values)[] Forms =
    [
        ("bench", ["put", "get", "ycsb-a", "ycsb-b", "ycsb-c", "ycsb-e", "ycsb-f", "transfer", "ping"]),
        ("get k --level", ["linearizable", "follower", "bounded:2s", "bounded:500ms", "session", "session:s1.AM9lsD4", "local"]),
        ("put k v --session", ["new", "s1.AM9lsD4"]),
        ("batch --if", ["exists k", "absent k", "value k = v", "version k > 1", "created k < 1", "modified k = 1"]),
        ("batch --then", ["get k", "put k v", "delete k", "add k 1", "append k v", "max k 1"]),
        ("watch k --from", ["w1:default:8:3=120:e03e2bc7"]),
        ("load a.csv --key id --delimiter", ["tab", ";"]),
        ("keyspace create k --read", ["linearizable", "follower", "bounded:2s", "local"]),
        ("keyspace create k --split", ["a,b"]),
        ("keyspace create k --replicas", ["dc1=2,dc2=1"]),
    ];

    public static IEnumerable<string> Describe(RootCommand root) =>
        from form in Forms
        from value in form.Values
        where root.Parse([.. form.Call.Split(' '), value]).Errors.Count == 0
        select $"multidc {form.Call} may be followed by '{value}'";
}

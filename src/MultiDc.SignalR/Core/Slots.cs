namespace MultiDc.SignalR.Core;

/// <summary>
/// Hashes the recipients of messages into a fixed number of slots. A sender can then tell whom any number of lost messages may have
/// concerned. The hash is a format on the wire.
/// </summary>
internal static class Slots
{
    public const int Count = 4096;

    public static int Of(MessageKind kind, string hub, string name) => (int)(StableHash.ComputeHash($"{(int)kind}/{hub}/{name}") % Count);

    public static IEnumerable<int> Of(Message message) => message.Kind switch
    {
        MessageKind.All => [Of(MessageKind.All, message.Hub, "")],
        MessageKind.Groups or MessageKind.Users => message.Names.Select(name => Of(message.Kind, message.Hub, name)),
        _ => message.Names.Select(name => Of(MessageKind.Connections, message.Hub, name)),
    };
}

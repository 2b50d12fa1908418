namespace MultiDc.Routing.Compact;

/// <summary>What a <see cref="CompactConnection"/> may do with a part of a message.</summary>
internal enum PartKind
{
    /// <summary>It is sent as it is.</summary>
    Private,

    /// <summary>It belongs to the protocol, and may be replaced by a reference to earlier public bytes.</summary>
    Public,

    /// <summary>It is the sending silo's own credential.</summary>
    Credential,
}

/// <summary>A part of a message, which begins where the previous one ends.</summary>
internal readonly record struct MessagePart(PartKind Kind, int End);

/// <summary>Declares further parts of a message, beyond its head and the name of its body's type.</summary>
/// <param name="message">The beginning of the message. It may end anywhere.</param>
/// <param name="bodyAt">The position of the body.</param>
/// <param name="parts">Ends after the name of the type.</param>
internal delegate void BodyRule(ReadOnlySpan<byte> message, int bodyAt, MessageParts parts);

/// <summary>Divides a message from its beginning. Whatever nobody has declared is private.</summary>
internal sealed class MessageParts
{
    private readonly List<MessagePart> parts = [];

    public int Count => parts.Count;

    public int End => parts is [.., var last] ? last.End : 0;

    public MessagePart this[int index] => parts[index];

    /// <summary>Declares the bytes from the end of the last part up to a position.</summary>
    public void Add(PartKind kind, int end)
    {
        if (end <= End)
        {
            return;
        }

        if (kind != PartKind.Credential && parts is [.., var last] && last.Kind == kind)
        {
            parts[^1] = new(kind, end);
        }
        else
        {
            parts.Add(new(kind, end));
        }
    }

    public void Clear() => parts.Clear();
}

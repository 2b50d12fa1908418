using System.Buffers;
using System.Buffers.Binary;

namespace MultiDc.Server.Basics;

/// <summary>
/// Raft messages from one replica to another. The frame also has what the receiver needs to recognize strangers: the group, the sender, its
/// store and its opening. (The terms are in the messages.) Frames may be lost or reordered.
/// </summary>
/// <param name="Shard">The group.</param>
/// <param name="From">The sender's datacenter.</param>
/// <param name="StoreId">The sender's store.</param>
/// <param name="Epoch">The sender's opening of its store.</param>
/// <param name="OpeningId">The random id of that opening.</param>
/// <param name="Messages">Encoded messages, see <see cref="FrameMessages"/>.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.ReplicaFrame")]
internal sealed record ReplicaFrame(
    [property: Id(0)] ShardId Shard, [property: Id(1)] DatacenterId From, [property: Id(2)] Guid StoreId, [property: Id(3)] ulong Epoch,
    [property: Id(5)] Guid OpeningId, [property: Id(4)] FrameBytes Messages)
{
    /// <summary>The sender's Raft id. 0 stands for the id that the datacenter's first replica had when the group was founded.</summary>
    [Id(6)]
    public ulong Member { get; init; }

    /// <summary>The ordinal of the receiver among its datacenter's replicas. 0: the first.</summary>
    [Id(7)]
    public int ToOrdinal { get; init; }

    /// <summary>True if the sender's silo answers probes for this opening (<see cref="ReplicaStamp"/>).</summary>
    [Id(8)]
    public bool AnswersProbes { get; init; }

    /// <summary>
    /// From a leader: the first index that some member needs. From others: 1. It is 0 if the sender keeps no backlog.
    /// </summary>
    [Id(9)]
    public ulong NeededFrom { get; init; }

    /// <summary>From a leader: one more than the number of needed entries that only absent members need. From others: 0.</summary>
    [Id(10)]
    public ulong UrgentOffset { get; init; }

    /// <summary>From a leader: the Raft id of a member for which no log is kept, because it needs a snapshot anyway. 0: none.</summary>
    [Id(11)]
    public ulong Unserved { get; init; }

    /// <summary>The <see cref="WatchedKeys.Lengths"/> of the sender's watchers.</summary>
    [Id(12)]
    public ulong WatchedLengths { get; init; }

    /// <summary>Their <see cref="WatchedKeys.Hashes"/>.</summary>
    [Id(13)]
    public ulong WatchedHashes { get; init; }

    /// <summary>How suitable the sender's silo is for leaders. Since release 0.6.0.</summary>
    [Id(14)]
    public Fitness Fitness { get; init; }

    /// <summary>True if the sender waits for a slow write, so that its unanswered appends are not lost. Since release 0.6.0.</summary>
    [Id(15)]
    public bool IsWriting { get; init; }

    /// <summary>The sender, according to the frame.</summary>
    public GroupMember Sender => GroupMember.Of(Shard, From, Member);

    /// <summary>The receiver in the given datacenter.</summary>
    public ReplicaAddress ReceiverIn(DatacenterId datacenter) => new(Shard, datacenter, Math.Max(1, ToOrdinal));
}

/// <summary>
/// The messages of a frame: version (1), then each message with its length (4, little-endian) in front. Version 2 is <c>FramePieces</c>.
/// </summary>
internal static class FrameMessages
{
    public const byte Version = 1;

    // Enough for each message without its entries. Only one with the configuration of a large group needs more. Then the writer grows.
    private const int MaxBytesWithoutEntries = 64;

    /// <summary>All of the messages, or those for one replica.</summary>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<RaftMessage> messages, ReplicaId? to = null)
    {
        // Start large enough. An array that grows by doubling is copied again and again, and ends up among the large objects.
        var capacity = 1;
        for (var i = 0; i < messages.Count; i++)
        {
            capacity += IsFor(to, messages[i]) ? MaxBytesWithoutEntries + EntryBytesOf(messages[i]) : 0;
        }

        var writer = new FrameWriter(capacity);
        writer.Write([Version]);
        for (var i = 0; i < messages.Count; i++)
        {
            if (IsFor(to, messages[i]))
            {
                var lengthAt = writer.Reserve(4);
                MessageCodec.Encode(messages[i], writer);
                BinaryPrimitives.WriteInt32LittleEndian(writer.From(lengthAt), writer.Written - lengthAt - 4);
            }
        }

        return writer.WrittenMemory;
    }

    /// <exception cref="CodecException">The bytes are not such messages.</exception>
    public static List<RaftMessage> Decode(ReadOnlyMemory<byte> frame)
    {
        if (frame.IsEmpty || frame.Span[0] != Version)
        {
            throw new CodecException($"a frame of version {(frame.IsEmpty ? 0 : frame.Span[0])}; this one reads {Version}");
        }

        var messages = new List<RaftMessage>(1);
        var rest = frame[1..];
        while (!rest.IsEmpty)
        {
            var length = rest.Length >= 4 ? BinaryPrimitives.ReadInt32LittleEndian(rest.Span) : -1;
            if (length < 0 || length > rest.Length - 4)
            {
                throw new CodecException("a frame is cut short");
            }

            messages.Add(MessageCodec.Decode(rest.Slice(4, length)));
            rest = rest[(4 + length)..];
        }

        return messages;
    }

    private static bool IsFor(ReplicaId? to, RaftMessage message) => to is not { } one || message.To == one;

    public static int EntryBytesOf(RaftMessage message)
    {
        var bytes = 0;
        if (message is AppendRequest append)
        {
            foreach (var entry in append.Entries)
            {
                bytes += EntryCodec.EncodedLength(entry);
            }
        }

        return bytes;
    }

    /// <summary>Bytes in one array, into which lengths can be written when they are known.</summary>
    private sealed class FrameWriter(int capacity) : IBufferWriter<byte>
    {
        private byte[] buffer = new byte[capacity];

        public int Written { get; private set; }

        public ReadOnlyMemory<byte> WrittenMemory => buffer.AsMemory(0, Written);

        /// <summary>Leaves room for a value that is written later. Returns its position.</summary>
        public int Reserve(int count)
        {
            var at = Written;
            GetSpan(count);
            Advance(count);
            return at;
        }

        public Span<byte> From(int at) => buffer.AsSpan(at);

        public void Advance(int count) => Written += count;

        public Memory<byte> GetMemory(int sizeHint = 0)
        {
            var needed = Written + Math.Max(1, sizeHint);
            if (needed > buffer.Length)
            {
                Array.Resize(ref buffer, Math.Max(needed, buffer.Length * 2));
            }

            return buffer.AsMemory(Written);
        }

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }
}

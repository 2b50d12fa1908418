namespace MultiDc.Wan.Links;

/// <summary>Counts the packets of one direction since the start. Bytes are those of whole IP packets.</summary>
internal readonly record struct LinkCounters
{
    /// <summary>Packets that were sent. Each of them is then lost, cut, refused or accepted.</summary>
    public long SentPackets { get; init; }

    /// <summary>The bytes of <see cref="SentPackets"/>.</summary>
    public long SentBytes { get; init; }

    /// <summary>Packets that arrived, including duplicates.</summary>
    public long DeliveredPackets { get; init; }

    /// <summary>The bytes of <see cref="DeliveredPackets"/>.</summary>
    public long DeliveredBytes { get; init; }

    /// <summary>Packets that were dropped at random.</summary>
    public long LostPackets { get; init; }

    /// <summary>
    /// Packets and duplicates that were dropped because the direction was cut when they were sent or should have arrived.
    /// </summary>
    public long CutPackets { get; init; }

    /// <summary>Packets and duplicates that were dropped because too many were on the way.</summary>
    public long RefusedPackets { get; init; }

    /// <summary>Packets that were duplicated.</summary>
    public long DuplicatedPackets { get; init; }

    /// <summary>Packets that were delayed so that later ones could overtake them.</summary>
    public long ReorderedPackets { get; init; }
}

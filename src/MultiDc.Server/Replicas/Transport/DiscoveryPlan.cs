using System.Net;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>Who has answered at the address of a discovered silo.</summary>
internal enum Answerer
{
    ExpectedSilo,
    OtherSilo,
    OtherSystem,
    OtherKeyOrDatacenter,
}

/// <summary>
/// Decides which silos of one other datacenter are tried and when, and whether the right one has answered. Each silo has a slot, which it
/// keeps while it is listed or in use. This class is not thread-safe.
/// </summary>
/// <param name="firstPause">The pause after a silo's first failure. It doubles with each further one.</param>
internal sealed class DiscoveryPlan(TimeSpan firstPause)
{
    /// <summary>The number of slots. Frames for further silos are forwarded.</summary>
    public const int MaxSilos = 64;

    /// <summary>The number of silos that are tried at the same time.</summary>
    public const int MaxAttempts = 4;

    private readonly TimeSpan longestPause = firstPause * 60;
    private readonly Entry?[] slots = new Entry?[MaxSilos];

    private enum Phase
    {
        Waiting,
        Connecting,
        Connected,
    }

    /// <summary>Judges the peer of one connection.</summary>
    /// <param name="expected">The silo that was listed.</param>
    /// <param name="greeted">The silo that the peer says it is.</param>
    /// <param name="ownIdentity">The identity of this silo's system. Zero if it is not known yet.</param>
    /// <param name="identity">That of the peer's system. Null if it has not confirmed the system's name.</param>
    /// <param name="hasProof">Whether the peer has proved that it has the silo key and is in the expected datacenter.</param>
    public static Answerer Judge(SiloAddress expected, SiloAddress? greeted, ulong ownIdentity, ulong? identity, bool hasProof)
    {
        if (identity is null || (identity != ownIdentity && identity != 0 && ownIdentity != 0))
        {
            return Answerer.OtherSystem;
        }

        if (!hasProof)
        {
            return Answerer.OtherKeyOrDatacenter;
        }

        return expected.Equals(greeted) ? Answerer.ExpectedSilo : Answerer.OtherSilo;
    }

    /// <summary>Takes the datacenter's current list of silos.</summary>
    /// <param name="listed">The silos.</param>
    /// <param name="configured">The addresses that already have connections of their own.</param>
    public void Learn(IEnumerable<SiloGateway> listed, IReadOnlyCollection<IPEndPoint> configured)
    {
        var wanted = listed.Where(silo => silo.Port is > 0 and <= IPEndPoint.MaxPort && !configured.Contains(silo.Endpoint)).ToList();
        for (var slot = 0; slot < MaxSilos; slot++)
        {
            if (slots[slot] is { Phase: Phase.Waiting } entry && !wanted.Contains(entry.Silo))
            {
                slots[slot] = null;
            }
        }

        foreach (var silo in wanted)
        {
            var free = Array.IndexOf(slots, null);
            if (free >= 0 && !Array.Exists(slots, entry => entry?.Silo == silo))
            {
                slots[free] = new(silo) { Backoff = new(firstPause, longestPause) };
            }
        }
    }

    /// <summary>Returns the silos to try now, those that have waited longest first. Each must end with <see cref="NoteFailed"/>.</summary>
    public IReadOnlyList<(int Slot, SiloGateway Silo)> TakeDue(TimeSpan now)
    {
        var room = MaxAttempts - slots.Count(static entry => entry is { Phase: Phase.Connecting });
        var due = Enumerable.Range(0, MaxSilos)
            .Where(slot => slots[slot] is { Phase: Phase.Waiting } entry && entry.DueAt <= now)
            .OrderBy(slot => slots[slot]!.DueAt)
            .Take(room)
            .ToList();
        due.ForEach(slot => slots[slot]!.Phase = Phase.Connecting);
        return [.. due.Select(slot => (slot, slots[slot]!.Silo))];
    }

    public void NoteConnected(int slot, TimeSpan now)
    {
        var entry = slots[slot]!;
        entry.Phase = Phase.Connected;
        entry.ConnectedAt = now;
    }

    /// <summary>Ends an attempt or a connection.</summary>
    public void NoteFailed(int slot, TimeSpan now)
    {
        // Each failure of a connection loses frames, so one that keeps failing is opened less and less often.
        var entry = slots[slot]!;
        if (entry.Phase == Phase.Connected && now - entry.ConnectedAt >= longestPause)
        {
            entry.Backoff = new(firstPause, longestPause);
        }

        entry.Phase = Phase.Waiting;
        entry.DueAt = now + entry.Backoff.Next();
    }

    private sealed class Entry(SiloGateway silo)
    {
        // A field, because a property would return a copy.
        public Backoff Backoff;

        public SiloGateway Silo => silo;

        public Phase Phase { get; set; }

        public TimeSpan DueAt { get; set; }

        public TimeSpan ConnectedAt { get; set; }
    }
}

namespace MultiDc.Simulation.Registers;

/// <summary>What runs must reach to prove anything. A sweep counts each.</summary>
internal enum RegisterEvent
{
    Applied,
    Read,
    Rejected,
    Unknown,

    /// <summary>A write has skipped the prepare.</summary>
    ReservationUsed,

    /// <summary>A proposal has found its earlier attempt, and sent that state again.</summary>
    AttemptSurvived,

    /// <summary>A read has sent the latest accept once more.</summary>
    AcceptRepeated,

    /// <summary>A state does not tell any more whether it descends from an attempt.</summary>
    Undecidable,
    ProposerCrashed,
    Rebuilt,
}

namespace MultiDc;

/// <summary>What the result of a read promises. The numbers are on the wire.</summary>
public enum ReadLevelKind
{
    /// <summary>The state at some moment.</summary>
    Local = 0,

    /// <summary>The state at a moment that is not longer ago than requested.</summary>
    BoundedStaleness = 1,

    /// <summary>A state that is not older than any that the session has read or written.</summary>
    Session = 2,

    /// <summary>The state at a moment between the request and the result.</summary>
    Linearizable = 3,
}

namespace MultiDc.Access;

/// <summary>Whether silos check the rights of users. The numbers are on the wire.</summary>
public enum AccessMode
{
    /// <summary>Everybody who can connect may do everything.</summary>
    Off = 0,

    /// <summary>The same, but silos log and count what they would refuse.</summary>
    Report = 1,

    /// <summary>Silos refuse what the user has no right to.</summary>
    Enforce = 2,
}

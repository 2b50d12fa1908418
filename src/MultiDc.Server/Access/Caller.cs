using System.Net;

namespace MultiDc.Server.Access;

/// <summary>Who makes a request.</summary>
/// <param name="Holder">The kind of caller. Null: nobody has logged in.</param>
/// <param name="Name">The name of the user or silo. Empty if nobody has logged in.</param>
/// <param name="Problem">Why the ticket does not hold. Null if it does, or if there is none.</param>
internal readonly record struct Caller(TicketHolder? Holder, string Name, string? Problem = null)
{
    /// <summary>Somebody who has shown nothing.</summary>
    public static Caller Nobody { get; } = new(null, "");

    /// <summary>A silo, which has shown the silos' credential.</summary>
    public static Caller Silo { get; } = new(TicketHolder.Silo, "a silo");

    /// <summary>Where he has logged in from, or where a visitor of the console is. Null if that is not known.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>The sender of the call, by which <see cref="ClientAddresses"/> may know where he is now.</summary>
    public GrainId? Source { get; init; }

    /// <summary>True if the ticket is genuine, but has ended or is from the future by this silo's clock.</summary>
    public bool IsUntimely { get; init; }

    /// <summary>True for silos, which may do everything.</summary>
    public bool IsSilo => Holder == TicketHolder.Silo;

    /// <summary>True if the caller has logged in with the certificate of a silo.</summary>
    public bool HasSiloCertificate => Holder == TicketHolder.SiloCertificate;

    /// <summary>The caller in messages.</summary>
    public override string ToString() => Holder switch
    {
        null => Problem is null ? "a caller who has not logged in" : $"a caller whose login does not hold ({Problem})",
        TicketHolder.Silo => Name,
        _ => $"user '{Name}'",
    };
}

namespace MultiDc.Grains;

/// <summary>A request to a replica, which can carry the ticket of a user.</summary>
internal interface ITicketedRequest
{
    /// <summary>The ticket. Null if there is none.</summary>
    byte[]? Ticket { get; }
}

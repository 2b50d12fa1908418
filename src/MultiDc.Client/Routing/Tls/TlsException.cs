namespace MultiDc.Routing.Tls;

/// <summary>One end has refused a connection, or it could not be encrypted. Orleans passes this on as an inner exception.</summary>
/// <param name="message">Why, for an operator. "It" is the other end.</param>
/// <param name="isMistake">True if somebody must correct something, because waiting does not help.</param>
internal sealed class TlsException(string message, bool isMistake) : Exception(message)
{
    public bool IsMistake => isMistake;
}

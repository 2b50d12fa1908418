namespace MultiDc.Routing.Tls;

/// <summary>A port on which a silo listens.</summary>
internal enum SiloPort
{
    /// <summary>For the silos of the same Orleans cluster.</summary>
    Silo,

    /// <summary>For clients and for other datacenters.</summary>
    Gateway,
}

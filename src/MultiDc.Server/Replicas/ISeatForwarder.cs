namespace MultiDc.Server.Replicas;

/// <summary>Passes calls for a seat on to the member that has taken it over.</summary>
internal interface ISeatForwarder
{
    /// <summary>The member has left its seat. So the seat's grain on this silo ends, and callers find the next member.</summary>
    void Leave(ReplicaAddress member);
}

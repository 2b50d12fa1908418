namespace MultiDc.Simulation.Availability;

/// <summary>What a client asks for.</summary>
internal enum CallKind
{
    Put,
    Get,
    HeavyPut,
}

/// <summary>A finished call of the client in datacenter <c>Site</c>.</summary>
internal sealed record Call(CallKind Kind, int Site, ShardId Shard, TimeSpan Start, TimeSpan End, object Result)
{
    public bool HasSucceeded => Result is Applied or ReadServed;

    public TimeSpan Duration => End - Start;

    public override string ToString() => $"{Kind} from {Layout.DatacenterAt(Site)} to {Shard} at {Start.TotalSeconds:0.000} s "
        + $"took {Duration.TotalMilliseconds:0} ms{(HasSucceeded ? "" : $": {Result}")}";
}

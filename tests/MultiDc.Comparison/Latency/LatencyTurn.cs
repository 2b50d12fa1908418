namespace MultiDc.Comparison.Latency;

/// <summary>What one datacenter measured in one turn.</summary>
/// <param name="Datacenter">Where the client ran.</param>
/// <param name="System">etcd, or a variant of MultiDc.</param>
/// <param name="Workload">The operation.</param>
/// <param name="Milliseconds">The latency of each successful operation.</param>
/// <param name="Failures">The number of other operations.</param>
internal sealed record LatencyTurn(string Datacenter, string System, string Workload, double[] Milliseconds, int Failures);

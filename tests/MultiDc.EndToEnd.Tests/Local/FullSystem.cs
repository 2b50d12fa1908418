namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>
/// Two silos and a Redis in each datacenter, with shops, TLS, rights, and a WAN where that is permitted. Its probes are patient: on a busy
/// machine, silos would be declared dead for late answers.
/// </summary>
public sealed class FullSystem() : SharedSystem(
    "--shop", "--secure", "--shards", "2", "--set", "Silo:MissedProbes=10", "--set", "Silo:ProbeTimeout=00:00:05");

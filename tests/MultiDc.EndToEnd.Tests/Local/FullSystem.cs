namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Two silos and a Redis in each datacenter, with shops, TLS, rights, and a WAN where that is permitted.</summary>
public sealed class FullSystem() : SharedSystem("--shop", "--secure", "--shards", "2");

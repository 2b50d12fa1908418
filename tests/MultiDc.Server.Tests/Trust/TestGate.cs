using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Tests;

/// <summary>The gate of a silo in tests, for those that only need one.</summary>
internal static class TestGate
{
    public static SiloAuthenticator Open { get; } = Of(new('k', SiloAuthenticator.MinKeyLength));

    public static SiloAuthenticator Of(string key, string clusterId = "test") => new(clusterId, key, new ReplicaMetrics(null), TimeProvider.System, NullLogger<SiloAuthenticator>.Instance);
}

namespace MultiDc.Server.Basics;

/// <summary>
/// Proves that a call comes from a silo of the system. It is necessary because any Orleans client can call any grain through a gateway. It
/// is computed from the key that the silos share. The key itself is never sent.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloCredential")]
internal readonly record struct SiloCredential([property: Id(0)] ReadOnlyMemory<byte> Proof);

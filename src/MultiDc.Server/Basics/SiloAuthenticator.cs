using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>
/// Distinguishes silos of this system from everybody else who can reach a gateway. Every call carries the same proof: the HMAC-SHA-256 (RFC
/// 2104) of the system's name under the shared key. So somebody who can read the traffic between silos can repeat it; only encrypted
/// connections prevent that. This class keeps out those who can merely connect.
/// </summary>
internal sealed partial class SiloAuthenticator
{
    /// <summary>The shortest key. Shorter ones can be guessed.</summary>
    public const int MinKeyLength = 32;

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(10);

    private readonly ReplicaMetrics metrics;
    private readonly TimeProvider time;
    private readonly ILogger<SiloAuthenticator> logger;
    private long lastWarning;

    public SiloAuthenticator(string clusterId, string siloKey, ReplicaMetrics metrics, TimeProvider time, ILogger<SiloAuthenticator> logger)
    {
        HasKey = siloKey.Length > 0;
        Own = CredentialOf(clusterId, siloKey);
        this.metrics = metrics;
        this.time = time;
        this.logger = logger;
    }

    /// <summary>The credential of this silo.</summary>
    public SiloCredential Own { get; }

    /// <summary>
    /// True if the silos have a key, so that the credential proves something. A system with one datacenter does not need a key. Then
    /// anybody can compute its credential.
    /// </summary>
    public bool HasKey { get; }

    /// <summary>The credential of silos with these settings.</summary>
    public static SiloCredential CredentialOf(string clusterId, string siloKey) =>
        new(HMACSHA256.HashData(Encoding.UTF8.GetBytes(siloKey), Encoding.UTF8.GetBytes($"multidc silo credential 1\n{clusterId}")));

    /// <summary>The result of <see cref="Prove"/> in a silo with this credential.</summary>
    public static ReadOnlyMemory<byte> ProofOf(SiloCredential credential, DatacenterId datacenter, Guid challenge) =>
        HMACSHA256.HashData(credential.Proof.Span, Encoding.UTF8.GetBytes($"multidc datacenter 1\n{datacenter}\n{challenge}"));

    /// <summary>True if the credential proves that the caller is a silo of this system.</summary>
    public bool IsProof(SiloCredential shown) => HasKey && CryptographicOperations.FixedTimeEquals(shown.Proof.Span, Own.Proof.Span);

    /// <summary>The replica, as this silo calls it: with its credential.</summary>
    public IReplicaGrain Sign(IReplicaGrain replica) => new SignedReplica(replica, Own);

    /// <summary>Throws if the caller is not a silo of this system.</summary>
    /// <exception cref="UnauthorizedAccessException">The caller does not have the key.</exception>
    public void Require(SiloCredential shown)
    {
        if (!CryptographicOperations.FixedTimeEquals(shown.Proof.Span, Own.Proof.Span))
        {
            Refuse();
        }
    }

    /// <summary>
    /// Proves to a silo that this one has the same key, without showing the credential. A proof is worth nothing for another datacenter or
    /// challenge.
    /// </summary>
    public ReadOnlyMemory<byte> Prove(DatacenterId own, Guid challenge) => ProofOf(Own, own, challenge);

    /// <summary>True if a silo of this datacenter with the same key has made the proof.</summary>
    public bool IsProof(ReadOnlyMemory<byte> proof, DatacenterId datacenter, Guid challenge) =>
        CryptographicOperations.FixedTimeEquals(proof.Span, Prove(datacenter, challenge).Span);

    /// <summary>Rejects a caller that is not a silo.</summary>
    /// <exception cref="UnauthorizedAccessException">Always.</exception>
    [DoesNotReturn]
    public void Refuse()
    {
        metrics.CallsRefused.Add(1);
        if (ShouldWarn())
        {
            LogRefused(logger);
        }

        throw new UnauthorizedAccessException(
            "only silos of this system may call this. The caller has no MultiDc:SiloKey, or another one, or another MultiDc:ClusterId");
    }

    // A stranger that tries again and again must not fill the log.
    private bool ShouldWarn()
    {
        var (now, before) = (time.GetTimestamp(), Volatile.Read(ref lastWarning));
        return (before == 0 || time.GetElapsedTime(before, now) > QuietTime) && Interlocked.CompareExchange(ref lastWarning, now, before) == before;
    }

    [LoggerMessage(
        1143, LogLevel.Warning,
        "Refused a call that only silos of this system may make: its credential is missing or wrong. "
        + "Are MultiDc:SiloKey and MultiDc:ClusterId the same on all silos?")]
    private static partial void LogRefused(ILogger logger);
}

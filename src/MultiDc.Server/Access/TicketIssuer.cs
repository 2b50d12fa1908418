using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace MultiDc.Server.Access;

/// <summary>
/// Issues tickets and checks them. The key follows from the silos' key, so every silo accepts the tickets of all others without asking
/// them. A ticket is verified once, and then only looked up.
/// </summary>
internal sealed class TicketIssuer(string clusterId, string siloKey, TimeProvider time, TrustedAuthorities? authorities = null)
{
    /// <summary>The greatest number of tickets that are remembered.</summary>
    public const int MaxRemembered = 10_000;

    private readonly byte[] key = HMACSHA256.HashData(
        Encoding.UTF8.GetBytes(siloKey), Encoding.UTF8.GetBytes($"multidc ticket key 1\n{clusterId}"));

    // By the first bytes of their signature.
    private readonly ConcurrentDictionary<ulong, Verified> remembered = new();
    private int count;

    private sealed record Verified(byte[] Bytes, Ticket Ticket);

    /// <summary>Issues a ticket that is valid for <see cref="Ticket.Lifetime"/>, or until its certificate expires.</summary>
    public byte[] Issue(TicketHolder holder, string name, LoginOrigin? origin = null, DateTimeOffset? certificateEnd = null)
    {
        var end = time.GetUtcNow() + Ticket.Lifetime;

        // Silos accept a ticket for this much longer than it says.
        if (certificateEnd - Ticket.ClockTolerance is { } latest && latest < end)
        {
            end = latest;
        }

        return new Ticket(holder, name, end) { Origin = origin }.Sign(key);
    }

    /// <summary>Checks a ticket.</summary>
    /// <param name="shown">The ticket.</param>
    /// <param name="ticket">What it says.</param>
    /// <param name="problem">Why it does not hold.</param>
    /// <returns>True if it holds.</returns>
    public bool TryRead(ReadOnlySpan<byte> shown, [NotNullWhen(true)] out Ticket? ticket, [NotNullWhen(false)] out string? problem)
    {
        if (siloKey.Length == 0)
        {
            // Everybody could make the signature.
            (ticket, problem) = (null, "the silos have no MultiDc:SiloKey, so nobody can log in");
            return false;
        }

        ticket = shown.Length < HMACSHA256.HashSizeInBytes ? null : Find(shown);
        if (ticket is null)
        {
            problem = "the ticket was not issued by this system, or was altered. Check that all silos have the same MultiDc:SiloKey";
            return false;
        }

        problem = DescribeCertificateProblem(ticket.Origin) ?? ticket.DescribeProblem(time.GetUtcNow());
        return problem is null;
    }

    private string? DescribeCertificateProblem(LoginOrigin? origin)
    {
        if (origin is null || authorities?.Get() is not { } trusted)
        {
            return null;
        }

        if (trusted.Bans.IsRevoked(origin.SerialNumber))
        {
            return $"the certificate with the serial number {origin.SerialNumber} is revoked";
        }

        return origin.Authorities is { } keys && !trusted.Trusts(keys.IssuerKey, keys.RootKey)
            ? $"the CA of the certificate with the serial number {origin.SerialNumber} is no longer trusted"
            : null;
    }

    private Ticket? Find(ReadOnlySpan<byte> shown)
    {
        var id = BinaryPrimitives.ReadUInt64LittleEndian(shown[^HMACSHA256.HashSizeInBytes..]);
        if (remembered.TryGetValue(id, out var known) && CryptographicOperations.FixedTimeEquals(known.Bytes, shown))
        {
            return known.Ticket;
        }

        if (Ticket.Read(shown, key) is not { } ticket)
        {
            return null;
        }

        if (Interlocked.Increment(ref count) > MaxRemembered)
        {
            // Those that still hold are verified again.
            remembered.Clear();
            Volatile.Write(ref count, 1);
        }

        remembered[id] = new(shown.ToArray(), ticket);
        return ticket;
    }
}

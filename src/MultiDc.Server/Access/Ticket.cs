using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using MultiDc.Routing.Certificates;

namespace MultiDc.Server.Access;

/// <summary>Whom a ticket is for.</summary>
internal enum TicketHolder : byte
{
    /// <summary>A user who has logged in.</summary>
    User = 1,

    /// <summary>The application in a silo's own process. It may do everything, as the silo could.</summary>
    Silo = 2,

    /// <summary>A user who has logged in with a certificate that has the DNS name of a silo. He may also bootstrap the system.</summary>
    SiloCertificate = 3,
}

/// <summary>How a user has logged in.</summary>
/// <param name="Address">From where. Null if that is not known.</param>
/// <param name="SerialNumber">The serial number of his certificate.</param>
/// <param name="Authorities">The CAs of his certificate. Null if the ticket does not name them.</param>
internal sealed record LoginOrigin(IPAddress? Address, string SerialNumber, LoginAuthorities? Authorities = null);

/// <summary>The keys of a <see cref="CertificateOrigin"/>.</summary>
internal sealed record LoginAuthorities(string IssuerKey, string RootKey);

/// <summary>
/// Says who somebody is, but not what he may do. So a change of rights does not touch tickets.
/// <code>
/// version (1), holder (1), end in seconds since 1970 (8, little-endian), length of the name (1), name in UTF-8,
/// only in version 3: hash of the issuer's key (16), hash of the root's key (16),
/// in versions 2 and 3: length of the address (1), the address (0, 4 or 16), the serial number in ASCII,
/// HMAC-SHA-256 of all that (32)
/// </code>
/// </summary>
/// <param name="Holder">Whom it is for.</param>
/// <param name="Name">The name of the user, or of the silo.</param>
/// <param name="End">When it ends, in whole seconds.</param>
internal sealed record Ticket(TicketHolder Holder, string Name, DateTimeOffset End)
{
    private const byte Version = 1;
    private const byte VersionWithOrigin = 2;
    private const byte VersionWithAuthorities = 3;
    private const int NameAt = 11;

    /// <summary>How long a new ticket is valid.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    /// <summary>How much the clocks of two silos may differ.</summary>
    public static readonly TimeSpan ClockTolerance = TimeSpan.FromMinutes(5);

    /// <summary>The login that it comes from.</summary>
    public LoginOrigin? Origin { get; init; }

    /// <summary>The bytes of the ticket.</summary>
    public byte[] Sign(ReadOnlySpan<byte> key)
    {
        var name = Encoding.UTF8.GetBytes(Name);
        var origin = Origin is null ? [] : BytesOf(Origin);
        var bytes = new byte[NameAt + name.Length + origin.Length + HMACSHA256.HashSizeInBytes];
        bytes[0] = Origin switch
        {
            null => Version,
            { Authorities: null } => VersionWithOrigin,
            _ => VersionWithAuthorities,
        };
        origin.CopyTo(bytes, NameAt + name.Length);
        bytes[1] = (byte)Holder;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(2), End.ToUnixTimeSeconds());
        bytes[NameAt - 1] = checked((byte)name.Length);
        name.CopyTo(bytes, NameAt);
        HMACSHA256.HashData(key, bytes.AsSpan(..^HMACSHA256.HashSizeInBytes), bytes.AsSpan(^HMACSHA256.HashSizeInBytes..));
        return bytes;
    }

    /// <summary>Reads a ticket. Null if it was not signed with this key, was altered, or has a later version.</summary>
    public static Ticket? Read(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> key)
    {
        if (bytes.Length < NameAt + HMACSHA256.HashSizeInBytes || bytes[0] is not (Version or VersionWithOrigin or VersionWithAuthorities)
            || bytes.Length < NameAt + bytes[NameAt - 1] + HMACSHA256.HashSizeInBytes)
        {
            return null;
        }

        Span<byte> expected = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(key, bytes[..^HMACSHA256.HashSizeInBytes], expected);
        return !CryptographicOperations.FixedTimeEquals(expected, bytes[^HMACSHA256.HashSizeInBytes..]) ? null
            : new(
                (TicketHolder)bytes[1],
                Encoding.UTF8.GetString(bytes.Slice(NameAt, bytes[NameAt - 1])),
                DateTimeOffset.FromUnixTimeSeconds(BinaryPrimitives.ReadInt64LittleEndian(bytes[2..])))
            {
                Origin = ReadOrigin(bytes[0], bytes[(NameAt + bytes[NameAt - 1])..^HMACSHA256.HashSizeInBytes]),
            };
    }

    private static byte[] BytesOf(LoginOrigin origin)
    {
        var keys = Convert.FromHexString(origin.Authorities?.IssuerKey + origin.Authorities?.RootKey);
        var address = origin.Address?.GetAddressBytes() ?? [];
        return [.. keys, (byte)address.Length, .. address, .. Encoding.ASCII.GetBytes(origin.SerialNumber)];
    }

    // A silo has signed these bytes.
    private static LoginOrigin? ReadOrigin(byte version, ReadOnlySpan<byte> bytes)
    {
        if (version == Version)
        {
            return null;
        }

        LoginAuthorities? authorities = null;
        if (version == VersionWithAuthorities)
        {
            const int KeyBytes = CertificateOrigin.KeyBytes;
            authorities = new(Convert.ToHexString(bytes[..KeyBytes]), Convert.ToHexString(bytes.Slice(KeyBytes, KeyBytes)));
            bytes = bytes[(2 * KeyBytes)..];
        }

        var address = bytes[0] == 0 ? null : new IPAddress(bytes.Slice(1, bytes[0]));
        return new(address, Encoding.ASCII.GetString(bytes[(1 + bytes[0])..]), authorities);
    }

    /// <summary>Describes why the ticket does not hold now. Null if it does.</summary>
    public string? DescribeProblem(DateTimeOffset now) =>
        now > End + ClockTolerance ? $"the ticket ended at {End:u}. It is {now:u} now"
        : now < End - Lifetime - ClockTolerance
            ? $"the ticket is from the future: it ends at {End:u}, and it is {now:u} now. Check the clocks of the silos"
        : null;
}

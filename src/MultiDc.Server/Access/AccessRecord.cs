using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Access;

namespace MultiDc.Server.Access;

/// <summary>The roles of all users: one record in the ring's shard.</summary>
/// <param name="Version">Grows by one with each change.</param>
/// <param name="Roles">Sorted by user, keyspace and prefix.</param>
internal sealed record AccessRecord(ulong Version, ImmutableArray<AccessRole> Roles) : IKeptRecord<AccessRecord>
{
    /// <summary>The greatest number of roles. All silos keep them in memory, and read them again and again.</summary>
    public const int MaxRoles = 2000;

    /// <summary>No roles.</summary>
    public static AccessRecord Empty { get; } = new(0, []);

    /// <summary>With a role, which replaces the one for the same user, keyspace and prefix. The same record if nothing changes.</summary>
    public AccessRecord With(AccessRole role) => Roles.Contains(role) ? this : With(
        Roles.Where(one => (one.User, one.Keyspace, one.Prefix) != (role.User, role.Keyspace, role.Prefix)).Append(role));

    /// <summary>Without the roles of a user. The same record if nothing changes.</summary>
    /// <param name="user">The user.</param>
    /// <param name="keyspace">Null: in all keyspaces.</param>
    /// <param name="prefix">Null: for all prefixes.</param>
    public AccessRecord Without(string user, string? keyspace, string? prefix)
    {
        var left = Roles.RemoveAll(role => role.User == user && role.Keyspace == (keyspace ?? role.Keyspace)
            && role.Prefix == (prefix ?? role.Prefix));
        return left.Length == Roles.Length ? this : With(left);
    }

    /// <summary>True if a role allows somebody to change rights.</summary>
    public bool HasAdministrator => Roles.Any(static role => role is { Keyspace: AccessRole.AllKeyspaces, Right: AccessRight.Admin });

    public AccessRecord WithVersion(ulong version) => this with { Version = version };

    private AccessRecord With(IEnumerable<AccessRole> roles) => new(Version + 1, [
        .. roles.OrderBy(static role => role.User, StringComparer.Ordinal).ThenBy(static role => role.Keyspace, StringComparer.Ordinal)
            .ThenBy(static role => role.Prefix, StringComparer.Ordinal)]);
}

/// <summary>The stored form of an <see cref="AccessRecord"/>: JSON with a format number.</summary>
internal static partial class AccessRecordJson
{
    private const int Format = 1;

    /// <summary>Converts a record to bytes.</summary>
    public static byte[] Serialize(AccessRecord record) => JsonSerializer.SerializeToUtf8Bytes(
        new Stored(Format, record.Version, [.. record.Roles.Select(static role => new StoredRole(
            role.User, role.Keyspace, role.Prefix, NameOf(role.Right)))]),
        StoredJson.Default.Stored);

    /// <summary>Reads a record.</summary>
    /// <exception cref="FormatException">The bytes are not one, or have a later format.</exception>
    public static AccessRecord Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("the stored permissions are not readable", exception);
        }

        if (stored is not { Format: Format })
        {
            throw new FormatException($"the stored permissions have format {stored?.Format}; this version reads {Format}");
        }

        if (stored.Roles is null || Array.Exists(stored.Roles, static role => role is null))
        {
            throw new FormatException("the stored permissions lack a list or a role");
        }

        var roles = Array.ConvertAll(
            stored.Roles, static role => new AccessRole(role.User, role.Keyspace, role.Prefix, RightOf(role.Right)));
        return roles.Select(static role => role.DescribeProblem()).FirstOrDefault(static problem => problem is not null) is { } problem
            ? throw new FormatException($"the stored permissions are damaged: {problem}") : new AccessRecord(stored.Version, [.. roles]);
    }

    /// <summary>True if a later version of the product has written the bytes.</summary>
    public static bool IsOfLaterFormat(ReadOnlySpan<byte> bytes) => FormatOf(bytes) > Format;

    /// <summary>The format number of a record in JSON. Null if the bytes are not readable.</summary>
    public static int? FormatOf(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, StoredJson.Default.Head)?.Format;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The name of a right in records, commands and messages.</summary>
    public static string NameOf(AccessRight right) => right switch
    {
        AccessRight.Read => "read",
        AccessRight.Write => "write",
        AccessRight.Admin => "admin",
        _ => throw new ArgumentOutOfRangeException(nameof(right), right, "the permission has no name"),
    };

    private static AccessRight RightOf(string name) => name switch
    {
        "read" => AccessRight.Read,
        "write" => AccessRight.Write,
        "admin" => AccessRight.Admin,
        _ => throw new FormatException($"the stored permissions have an unknown permission '{name}'"),
    };

    // Every format has it.
    private sealed record Head(int Format);

    private sealed record Stored(int Format, ulong Version, StoredRole[] Roles);

    private sealed record StoredRole(string User, string Keyspace, string Prefix, string Right);

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(Head))]
    [JsonSerializable(typeof(Stored))]
    private sealed partial class StoredJson : JsonSerializerContext;
}

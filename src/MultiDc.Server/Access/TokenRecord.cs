using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>
/// The tokens of all users: one record in the ring's shard.
/// </summary>
/// <param name="Version">Grows by one with each change.</param>
/// <param name="Tokens">The oldest first. No two have the same id or the same hash.</param>
internal sealed record TokenRecord(ulong Version, ImmutableArray<KeptToken> Tokens) : IKeptRecord<TokenRecord>
{
    /// <summary>The greatest number of tokens. All silos keep them in memory, and read them again and again.</summary>
    public const int MaxTokens = 1000;

    /// <summary>No tokens.</summary>
    public static TokenRecord Empty { get; } = new(0, []);

    /// <summary>With a token. The same record if it has one with this id or this hash.</summary>
    public TokenRecord With(KeptToken token) =>
        Tokens.Any(one => one.Id == token.Id || one.Sha256 == token.Sha256) ? this : new(Version + 1, Tokens.Add(token));

    /// <summary>Without a token. The same record if it does not have it.</summary>
    public TokenRecord Without(string id) => Remove(one => one.Id == id);

    /// <summary>Without the tokens of a user. The same record if the user has none.</summary>
    public TokenRecord WithoutUser(string user) => Remove(one => one.User == user);

    public TokenRecord WithVersion(ulong version) => this with { Version = version };

    private TokenRecord Remove(Predicate<KeptToken> match) =>
        Tokens.RemoveAll(match) is var left && left.Length < Tokens.Length ? new(Version + 1, left) : this;
}

/// <summary>A token as silos keep it. The names of its members are stored.</summary>
/// <param name="Id">Its name.</param>
/// <param name="User">The user whom it proves.</param>
/// <param name="Sha256">The hash of its text, in hexadecimal digits of lower case.</param>
/// <param name="CreatedAtUnixSeconds">When it was created.</param>
internal sealed record KeptToken(string Id, string User, string Sha256, long CreatedAtUnixSeconds)
{
    public static readonly string WrongId = $"the id of a token has {TokenInfo.IdLength} characters of 0 to 9 and a to f";

    /// <summary>What is wrong with it, without its hash. Null if nothing is.</summary>
    public string? DescribeProblem() => !TokenInfo.IsId(Id) ? WrongId
        : User == AccessRole.Everybody ? $"a token belongs to one user, and '{User}' stands for all"
        : Sha256 is not { Length: 2 * SHA256.HashSizeInBytes } || !Sha256.All(char.IsAsciiHexDigitLower)
            ? $"the hash of a token has {SHA256.HashSizeInBytes} bytes"
        : CreatedAtUnixSeconds < 0 || CreatedAtUnixSeconds > DateTimeOffset.MaxValue.ToUnixTimeSeconds() ? "a token's time is not a date"
        : AccessRole.DescribeUserProblem(User);
}

/// <summary>The stored form of a <see cref="TokenRecord"/>: JSON with a format number.</summary>
internal static partial class TokenRecordJson
{
    private const int Format = 1;

    /// <summary>Converts a record to bytes.</summary>
    public static byte[] Serialize(TokenRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(new Stored(Format, record.Version, [.. record.Tokens]), StoredTokensJson.Default.Stored);

    /// <summary>Reads a record.</summary>
    /// <exception cref="FormatException">The bytes are not one, or have a later format.</exception>
    public static TokenRecord Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredTokensJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("the stored tokens are not readable", exception);
        }

        if (stored is not { Format: Format, Tokens: var tokens })
        {
            throw new FormatException($"the stored tokens have format {stored?.Format}; this version reads {Format}");
        }

        var problem = tokens is null || Array.Exists(tokens, static token => token is null) ? "a list or a token is missing"
            : tokens.DistinctBy(static token => token.Sha256).Count() < tokens.Length ? "a token is there twice"
            : tokens.Select(static token => token.DescribeProblem()).FirstOrDefault(static one => one is not null);
        return problem is null ? new(stored.Version, [.. tokens!]) : throw new FormatException($"the stored tokens are damaged: {problem}");
    }

    /// <summary>True if a later version of the product has written the bytes.</summary>
    public static bool IsOfLaterFormat(ReadOnlySpan<byte> bytes) => AccessRecordJson.FormatOf(bytes) > Format;

    private sealed record Stored(int Format, ulong Version, KeptToken[] Tokens);

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(Stored))]
    private sealed partial class StoredTokensJson : JsonSerializerContext;
}

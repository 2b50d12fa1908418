using System.Collections.Immutable;

namespace MultiDc.Grains;

/// <summary>
/// Keeps the tokens of users, and says who a visitor of an HTTP API is. Any silo answers, whatever the key is.
/// </summary>
/// <remarks>A token proves who a user is, as his certificate does. Silos never see it: they get the SHA-256 of its UTF-8 text.</remarks>
[Alias("MultiDc.ITokenGrain")]
internal interface ITokenGrain : IGrainWithStringKey
{
    /// <summary>Says who a visitor is. The silo answers from its memory, also while it is cut off from the others.</summary>
    /// <returns>
    /// Always the mode. If the proof holds: the user and his roles. If it does not: <see cref="CallerReport.Problem"/>. Neither if the
    /// visitor has shown nothing, or if the silo does not check rights.
    /// </returns>
    /// <exception cref="InvalidOperationException">The silo has not read the rights or the tokens yet. Try again.</exception>
    /// <exception cref="UnauthorizedAccessException">The silo enforces rights, and the caller himself has not logged in.</exception>
    [Alias("Identify")]
    Task<CallerReport> IdentifyAsync(VisitorProof proof);

    /// <summary>Adds a token. All silos learn of it within seconds. It is safe to repeat. Only for administrators.</summary>
    /// <param name="id">The name of the token, see <see cref="TokenInfo.IsId"/>. The caller chooses it at random.</param>
    /// <param name="user">The user whom it proves.</param>
    /// <param name="tokenHash">The SHA-256 of the token's UTF-8 text.</param>
    [Alias("CreateToken")]
    Task<OperatorReply> CreateTokenAsync(string id, string user, ReadOnlyMemory<byte> tokenHash);

    /// <summary>Removes a token, if it exists. All silos learn of it within seconds. Only for administrators.</summary>
    [Alias("RevokeToken")]
    Task<OperatorReply> RevokeTokenAsync(string id);

    /// <summary>Returns the tokens of all users, without their hashes. Only for administrators.</summary>
    [Alias("GetTokens")]
    Task<TokenReport> GetTokensAsync();
}

/// <summary>What a visitor has shown. Both parts may be empty. If there is a token, the certificate does not count.</summary>
/// <param name="TokenHash">The SHA-256 of the token's UTF-8 text.</param>
/// <param name="Certificate">A TLS client certificate in DER. The caller must have seen the proof that the visitor has its key.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.VisitorProof")]
internal sealed record VisitorProof([property: Id(0)] ReadOnlyMemory<byte> TokenHash, [property: Id(1)] ReadOnlyMemory<byte> Certificate)
{
    /// <summary>The CAs above the certificate, in DER, because silos may know only the root. Silos of 0.6.0 ignore them.</summary>
    [Id(2)]
    public byte[][]? Authorities { get; init; }
}

/// <summary>What is not secret about a token.</summary>
/// <param name="Id">Its name in lists and in the audit.</param>
/// <param name="User">The user whom it proves.</param>
/// <param name="CreatedAt">When it was created.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.TokenInfo")]
internal sealed record TokenInfo([property: Id(0)] string Id, [property: Id(1)] string User, [property: Id(2)] DateTimeOffset CreatedAt)
{
    /// <summary>The number of characters of an id.</summary>
    public const int IdLength = 12;

    /// <summary>True if the text has the form of an id: <see cref="IdLength"/> hexadecimal digits in lower case.</summary>
    public static bool IsId(string? text) => text is { Length: IdLength } && text.All(char.IsAsciiHexDigitLower);
}

/// <summary>The tokens of all users.</summary>
/// <param name="Failure">Why nothing else is known. Otherwise null.</param>
/// <param name="Tokens">The tokens, the oldest first.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.TokenReport")]
internal sealed record TokenReport([property: Id(0)] WriteResult? Failure, [property: Id(1)] ImmutableArray<TokenInfo> Tokens);

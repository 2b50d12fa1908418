using Microsoft.Extensions.Options;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Access;

/// <summary>Knows the tokens of all users.</summary>
internal sealed class TokenKeeper(
    IOptions<MultiDcOptions> options, SystemShards shards, StoredTokens stored, TimeProvider time, ILogger<TokenKeeper> logger)
    : RecordKeeper<TokenRecord>(Key, "the tokens of users", TokenRecord.Empty, options.Value, shards, stored, time, logger)
{
    /// <summary>The key of the record in the ring's shard.</summary>
    internal static readonly byte[] Key = "tokens"u8.ToArray();

    private volatile Dictionary<string, string> usersByHash = [];

    /// <summary>The user whom a token proves. Null if the silo does not know the token.</summary>
    public string? FindUser(ReadOnlySpan<byte> hash) => usersByHash.GetValueOrDefault(Convert.ToHexStringLower(hash));

    protected override void Use(TokenRecord record) =>
        usersByHash = record.Tokens.ToDictionary(static token => token.Sha256, static token => token.User, StringComparer.Ordinal);

    protected override string? DescribeExcess(TokenRecord record, int sizeBytes) =>
        record.Tokens.Length > TokenRecord.MaxTokens || sizeBytes > KeyLimits.MaxValueBytes
            ? $"there is room for {TokenRecord.MaxTokens} tokens. Revoke those that nobody uses: multidc access token list"
            : null;

    protected override byte[] Serialize(TokenRecord record) => TokenRecordJson.Serialize(record);

    protected override TokenRecord Deserialize(ReadOnlySpan<byte> bytes) => TokenRecordJson.Deserialize(bytes);

    protected override bool IsOfLaterFormat(ReadOnlySpan<byte> bytes) => TokenRecordJson.IsOfLaterFormat(bytes);
}

/// <summary>
/// The newest tokens that this silo has seen, in its own store. So they hold after a restart without the other datacenters.
/// </summary>
internal sealed class StoredTokens(IReplicaStore store) : LastCopy<TokenRecord>(store, "tokens-last")
{
    protected override ulong VersionOf(TokenRecord one) => one.Version;

    protected override byte[] Serialize(TokenRecord one) => TokenRecordJson.Serialize(one);

    protected override TokenRecord Deserialize(ReadOnlySpan<byte> text) => TokenRecordJson.Deserialize(text);
}

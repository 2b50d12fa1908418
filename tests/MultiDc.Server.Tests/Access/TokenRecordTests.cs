using System.Security.Cryptography;
using System.Text;
using MultiDc.Access;
using MultiDc.Server.Access;

namespace MultiDc.Server.Tests.Access;

public sealed class TokenRecordTests
{
    private static readonly string Golden =
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Access", "Golden", "tokens-1.json")).TrimEnd();

    [Fact]
    [Trait("Check", "true")]
    public void The_record_is_stored_as_in_every_version()
    {
        var record = TokenRecord.Empty
            .With(new("00112233aabb", "shop", HashOf("abc"), 1_798_000_000)).With(new("ffeeddccbb00", "Zoë", HashOf(""), 1_798_000_060));
        Assert.Equal(Golden, Encoding.UTF8.GetString(TokenRecordJson.Serialize(record)));
        var read = TokenRecordJson.Deserialize(Encoding.UTF8.GetBytes(Golden));
        Assert.Equal(record.Version, read.Version);
        Assert.Equal(record.Tokens.ToArray(), read.Tokens.ToArray());
    }

    [Theory]
    [InlineData("\"format\":1", "\"format\":2", true)]
    [InlineData("]}", "", false)]
    [InlineData("\"tokens\":", "\"other\":", false)]
    [InlineData("[{", "[null,{", false)]
    [InlineData("\"user\":\"shop\",", "", false)]
    [InlineData("\"shop\"", "\"*\"", false)]
    [InlineData("ba7816bf", "", false)]
    [InlineData("1798000000", "9000000000000000000", false)]
    public void A_damaged_or_later_record_is_not_used(string text, string replacement, bool isLater)
    {
        var bytes = Encoding.UTF8.GetBytes(Golden.Replace(text, replacement, StringComparison.Ordinal));
        var message = Assert.Throws<FormatException>(() => TokenRecordJson.Deserialize(bytes)).Message;
        Assert.DoesNotContain("8f01cfea", message, StringComparison.Ordinal);
        Assert.Equal(isLater, TokenRecordJson.IsOfLaterFormat(bytes));
    }

    [Fact]
    public void The_most_tokens_with_the_longest_names_fit_into_a_value()
    {
        // JSON writes six bytes for each of these characters.
        var token = new KeptToken("00112233aabb", new('<', AccessRole.MaxUserBytes), HashOf(""), 1_798_000_000);
        var record = new TokenRecord(1, [.. Enumerable.Repeat(token, TokenRecord.MaxTokens)]);
        Assert.InRange(TokenRecordJson.Serialize(record).Length, 1, KeyLimits.MaxValueBytes);
    }

    private static string HashOf(string token) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));
}

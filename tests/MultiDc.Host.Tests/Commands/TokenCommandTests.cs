using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

public sealed class TokenCommandTests
{
    private const string Id = "00112233aabb";
    private static readonly DatacenterId East = new("east");

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public TokenCommandTests()
    {
        operators.Answers[East] = static () => new OperatorReply(null, true);
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task The_token_stands_alone_on_standard_output_and_only_its_hash_is_sent()
    {
        var (exitCode, output, error) = await RunAsync("create", "shop");
        Assert.Equal(0, exitCode);
        Assert.Matches(@"\Amultidc_[A-Za-z0-9_-]{43}\r?\n\z", output);
        var id = error.Split(' ')[1];
        Assert.True(TokenInfo.IsId(id), error);
        Assert.DoesNotContain(output.Trim(), error, StringComparison.Ordinal);
        var hash = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(output.Trim())));
        Assert.Equal([$"east: create token {id} shop {hash}"], operators.Asked);

        var json = JsonSerializer.Deserialize<JsonElement>((await RunAsync("create", "shop", "--json")).Out);
        Assert.NotEqual(output.Trim(), json.GetProperty("token").GetString());
        Assert.NotEqual(id, json.GetProperty("id").GetString());
    }

    [Fact]
    public async Task After_an_unknown_outcome_the_same_token_is_sent_again_and_is_printed_only_if_it_holds()
    {
        operators.Answers[East] = static () => new OperatorReply(new Unknown("no answer"), false);
        var (exitCode, output, error) = await RunAsync("create", "shop");
        Assert.Equal((4, ""), (exitCode, output));
        Assert.Contains($"multidc access token revoke {operators.Asked[0].Split(' ')[3]}", error, StringComparison.Ordinal);
        Assert.DoesNotContain("multidc_", (await RunAsync("create", "shop", "--json")).Out, StringComparison.Ordinal);

        operators.Answers[new("west")] = static () => new OperatorReply(null, false);
        Assert.StartsWith("multidc_", (await RunAsync("create", "shop")).Out, StringComparison.Ordinal);
        Assert.Equal(operators.Asked[^2].Replace("east:", "west:", StringComparison.Ordinal), operators.Asked[^1]);
    }

    [Fact]
    public async Task Tokens_are_listed_and_revoked_and_a_wrong_id_ends_with_1()
    {
        Assert.Equal(0, (await RunAsync("revoke", Id)).ExitCode);
        Assert.Equal([$"east: revoke token {Id}"], operators.Asked);
        operators.Answers[East] = static () => new OperatorReply(null, false);
        Assert.Equal(1, (await RunAsync("revoke", Id)).ExitCode);
        operators.Answers[East] = static () => new TokenReport(null, [new(Id, "shop", new(2026, 12, 24, 18, 0, 5, TimeSpan.Zero))]);
        Assert.Equal(
            """
            ID            USER  CREATED
            00112233aabb  shop  2026-12-24 18:00:05 UTC

            """.ReplaceLineEndings(),
            (await RunAsync("list")).Out);
    }

    [Theory]
    [InlineData("create", "*")]
    [InlineData("create", "")]
    [InlineData("revoke", "multidc_secret")]
    public async Task What_is_no_user_or_no_id_is_neither_sent_nor_printed(params string[] arguments)
    {
        var (exitCode, output, error) = await RunAsync(arguments);
        Assert.Equal(2, exitCode);
        Assert.DoesNotContain("secret", output + error, StringComparison.Ordinal);
        Assert.Empty(operators.Asked);
    }

    private Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] words) =>
        command.RunAsync(["access", "token", .. words]);
}

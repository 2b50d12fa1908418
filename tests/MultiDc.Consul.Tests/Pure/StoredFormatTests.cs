using System.Text;
using System.Text.Json;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Kv;
using MultiDc.Consul.Services;
using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Tests.Pure;

/// <summary>Format1.txt holds what users have stored. Never change a line of it: add a format.</summary>
[Trait("Check", "true")]
public sealed class StoredFormatTests
{
    private static readonly Guid Id = new("0b8e7a52-6c1d-4e0f-9a37-5d2f6a1c9e44");

    private static readonly Registration Service = new("east", "east", "till/1", "till#3")
    {
        NodeAddress = "10.1.0.31",
        Address = "till-3",
        Port = 8080,
        Tags = ["v2"],
        Meta = { ["lane"] = "3" },
        TaggedAddresses = { ["wan"] = new("till.example", 80) },
        Checks =
        [
            new("a", "Alive", CheckKind.Ttl) { Interval = TimeSpan.FromSeconds(3), DeregisterAfter = TimeSpan.FromMinutes(1) },
            new("b", "Web", CheckKind.Http)
            {
                Interval = TimeSpan.FromSeconds(5),
                Timeout = TimeSpan.FromSeconds(1),
                Probe = new("http://till-3/health") { Header = { ["X"] = ["y"] } },
            },
        ],
    };

    [Fact]
    public void Keys_and_values_are_those_of_the_golden_file()
    {
        string[] lines =
        [
            Convert.ToHexString(new KvValue("red"u8.ToArray()).Encode().Span),
            Convert.ToHexString(new KvValue("red"u8.ToArray(), 7, 2, Id).Encode().Span),
            StoredKeys.OfSession(Id),
            Both(new Session("till", "east", "shop", DeletesKeys: true, TimeSpan.FromSeconds(15), "20s")),
            Both(new Hold(Id, DeletesKey: true, TimeSpan.FromSeconds(15))),
            Service.Key,
            Both(Service),
            StoredKeys.OfResult(Service.Key, "service:till#3"),
            Both(new CheckResult(CheckStatus.Warning, "slow", "0123456789ab")),
            Registration.OfAgent("east").Key,
            Both(Service with { Checks = [Service.Checks[1] with { Probe = new("http://till-3/") { FailuresBeforeWarning = 2 } }] }),
            Both(new Registration("east", "10.1.0.31", "till", "1")
            {
                IsOfHost = true,
                SharesId = true,
                NodeId = Id,
                Locality = JsonElement.Parse("""{"Zone":"a"}"""),
                Checks =
                [
                    Service.Checks[1] with { Gateway = "g", MaxOutputLength = 9, Probe = new("http://t/") { FollowsRedirects = true } },
                    new("c", "", CheckKind.External) { ExternalType = "tcp", ExternalDefinition = JsonElement.Parse("""{"TCP":"t:1"}""") },
                ],
            }),
            Both(new Removal(
                "10.1.0.32", Registration.OfAgent("east") with { Checks = [Service.Checks[0] with { Host = "h", SharesId = true }] },
                new() { ["a"] = new(CheckStatus.Passing, "") }, "a")),
        ];
        Assert.Equal(File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Pure", "Format1.txt")), lines);
    }

    [Theory]
    [InlineData("\"format\":1", "\"format\":2")]
    [InlineData("\"format\":1,", "")]
    [InlineData("[\"v2\"]", "[null]")]
    [InlineData("[\"v2\"]", "null")]
    [InlineData("\"00:00:03\"", "\"00:00:00\"")]
    [InlineData("\"ttl\"", "7")]
    [InlineData("\"name\":\"till/1\"", "\"name\":\"another\"")]
    public void A_registration_that_a_native_client_has_made_up_is_left_out(string part, string replacement)
    {
        var (registry, text) = (new Registry(0, new()), Encoding.UTF8.GetString(Service.ToBytes()));
        registry.Set(Service.Key, EntryOf(text), 1);
        Assert.Single(registry.All());
        registry.Set(Service.Key, EntryOf(text.Replace(part, replacement)), 2);
        Assert.Empty(registry.All());

        static KeyValueEntry EntryOf(string value) => new(default, Encoding.UTF8.GetBytes(value), default, default, 1);
    }

    private static string Both<T>(T record)
        where T : StoredRecord => Encoding.UTF8.GetString(StoredJson.Write(StoredJson.Read<T>(StoredJson.Write(record))!));
}

using System.Text;
using System.Text.Json.Nodes;
using CsCheck;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Http;
using MultiDc.Consul.Kv;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Tests.Pure;

public sealed class ParserTests
{
    private const string Seed = "0N0XIzNsQ0O2";

    private static readonly (string Text, bool Holds)[] Matches =
    [
        ("Service.Port == 80", true), ("Service.Port != 80", false), ("\"a\" in Service.Tags", true), ("b not in Service.Tags", true),
        ("Service.Tags contains `c`", false), ("Service.Meta[\"a b\"] == \"x\\\"\"", true), ("Service.Meta.none is empty", true),
        ("Service.Tags is not empty", true), ("Checks.Status == critical", true), ("Checks.Status == warning", false),
        ("Service.Tags is empty", false), ("\"a b\" in Service.Meta", true),
    ];

    [Theory]
    [InlineData("4.871280908584595s", 48_712_810)]
    [InlineData("1m30s", 900_000_000)]
    [InlineData(".5ms", 5_000)]
    [InlineData("1µs", 10)]
    [InlineData("0", 0)]
    [InlineData("5", null)]
    [InlineData("-1s", null)]
    [InlineData("1s\n", null)]
    [InlineData("999999999999999h", null)]
    public void Durations_are_those_of_go(string text, int? ticks) => Assert.Equal(ticks, GoDuration.Parse(text)?.Ticks);

    [Fact]
    public void A_duration_is_read_as_it_was_written() =>
        Gen.Long[0, long.MaxValue / 100].Sample(ticks => GoDuration.Parse(GoDuration.Format(new(ticks)))?.Ticks == ticks, seed: Seed);

    [Fact]
    public void No_text_makes_a_duration_throw_or_negative() =>
        Gen.Char["0123456789.+-nsuµmh "].Array[0, 70].Sample(
            text => !(GoDuration.Parse(new(text)) < TimeSpan.Zero), seed: Seed, iter: 5000);

    [Fact]
    public void A_filter_means_what_its_parts_mean()
    {
        var match = Gen.OneOf(Matches);
        var expression = Gen.Recursive<(string Text, bool Holds)>((depth, inner) => depth > 3 ? match : Gen.OneOf(
            match,
            inner.Select(static one => ($"not ({one.Text})", !one.Holds)),
            inner.Select(inner, inner, static (a, b, c) => ($"({a.Text}) or ({b.Text}) and ({c.Text})", a.Holds || (b.Holds && c.Holds)))));
        expression.Sample(one => one.Text.Length > 4096 || Parse(one.Text)(Item()) == one.Holds, seed: Seed, iter: 300);
    }

    [Fact]
    public void Any_other_filter_is_a_bad_request() => Gen.OneOf(
            "Service", ".", "Tags", "Service.Meta", "[", "]", "\"", "`", "\\", "(", ")", " ", " not ", " in ", " is ", "empty", "==", "é",
            "\"\\ud800\"",
            " and ", "Service.Port")
        .Array[1, 9].Sample(parts => IsReadOrRefused(() => Parse(string.Concat(parts))(Item())), seed: Seed, iter: 5000);

    [Fact]
    public void Any_registration_is_refused_or_can_be_read_again()
    {
        var value = Gen.OneOf(
            "null", "1", "-1", "1e99", "true", "\"\"", "\"x\"", "\"1ns\"", "\"9999h\"", "\"10.0.0.1:80\"", "\"http://h/\"", "\"\\ud800\"",
            "[]", "[null]",
            "{\"a\":null}", "{\"a\":[null]}", "\"passing\"");
        Gen<string> Members(params string[] names) =>
            Gen.OneOf<string>(names)
                .Select(value, static (name, json) => $",\"{name}\":{json}").Array[0, 2].Select(static all => string.Concat(all));
        var bodies = Gen.Select(
            Members("id", "Port", "tags", "Meta", "Weights", "tagged_addresses", "Checks"),
            Gen.OneOf("\"ttl\":\"3s\"", "\"tcp\":\"h:1\",\"interval\":\"1s\"", "\"http\":\"http://h\",\"interval\":5"),
            Members("Timeout", "Header", "Method", "Status", "TTL", "HTTP", "deregister_critical_service_after"),
            static (service, kind, check) => $"{{\"Name\":\"n\"{service},\"Check\":{{{kind}{check}}}}}");
        bodies.Sample(
            text => IsReadOrRefused(() =>
            {
                var body = JsonFields.Parse(Encoding.UTF8.GetBytes(text));
                var service = RegistrationParser.ServiceOf(body, "Name", Registration.OfAgent("dc1"));
                var bytes = (service with { Checks = [.. RegistrationParser.ChecksOf(body, service).Select(static one => one.Definition)] })
                    .ToBytes();
                Assert.Equal(bytes, StoredJson.Read<Registration>(bytes)?.ToBytes());
            }),
            seed: Seed,
            iter: 3000);
    }

    [Fact]
    public void A_value_comes_back_even_if_it_looks_like_a_head() =>
        Gen.Select(Gen.Bool, Gen.Byte.Array[0, 60], Gen.ULong[0, 1], Gen.ULong[0, 1], Gen.Guid.Nullable()).Sample(
            (looksSo, bytes, flags, lockIndex, session) =>
            {
                var value = new KvValue(looksSo ? (byte[])[0xC0, 0x4B, 0x56, 1, .. bytes] : bytes, flags, lockIndex, session);
                return KvValue.Decode(value.Encode()).IsSameAs(value);
            },
            seed: Seed);

    [Theory]
    [InlineData("0.0.0.0/0", "10.1.2.3", true)]
    [InlineData("0.0.0.0/0", "127.0.0.1", false)]
    [InlineData("0.0.0.0/0", "::ffff:127.0.0.1", false)]
    [InlineData("0.0.0.0/0", "169.254.0.7", false)]
    [InlineData("::/0", "::1", false)]
    [InlineData("10.1.0.0/16", "10.2.0.1", false)]
    [InlineData("127.0.0.0/8", "127.0.0.1", true)]
    public void A_wide_network_does_not_open_this_machine(string network, string address, bool isAllowed) =>
        Assert.Equal(isAllowed, new CheckNetworks([System.Net.IPNetwork.Parse(network)]).Allows(System.Net.IPAddress.Parse(address)));

    private static Func<JsonObject,
    bool> Parse(string filter) => Filter.Parse(filter, static () => CatalogJson.Health(PlacedInstance.Sample));

    private static JsonObject Item() => JsonNode.Parse(
        """{"Service":{"Port":80,"Tags":["a"],"Meta":{"a b":"x\""}},"Checks":[{"Status":"passing"},{"Status":"critical"}]}""")!.AsObject();

    private static bool IsReadOrRefused(Action read) => Record.Exception(read) is var exception
        && (exception is null or RefusedException { Status: 400 } ? true : throw exception);
}

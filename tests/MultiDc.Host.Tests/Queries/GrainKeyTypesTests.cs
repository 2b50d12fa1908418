using System.Text;
using MultiDc.OrleansProviders.Hosting;

namespace MultiDc.Host.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class GrainKeyTypesTests
{
    private const string Record = """1:{"box`1":"integer","cart":"string","order":"integer","user":"guid"}""";
    private const string Dashed = "0f8fad5b-d9cb-469f-a165-70867728950e";

    private static readonly GrainKeyTypes Known = Parse(Record);

    [Fact]
    public void What_is_shown_is_what_the_application_wrote_and_names_the_same_grain()
    {
        (string Written, string Type, IdSpan Key)[] grains =
        [
            ("order/66", "order", GrainIdKeyExtensions.CreateIntegerKey(66)),
            ("order/0", "order", GrainIdKeyExtensions.CreateIntegerKey(0)),
            ("order/-1", "order", GrainIdKeyExtensions.CreateIntegerKey(-1)),
            ($"order/{long.MinValue}", "order", GrainIdKeyExtensions.CreateIntegerKey(long.MinValue)),
            ("order/42+eu/a+10", "order", GrainIdKeyExtensions.CreateIntegerKey(42, "eu/a+10")),
            ("box`1[[int]]/16", "box`1[[int]]", GrainIdKeyExtensions.CreateIntegerKey(16)),
            ($"user/{Dashed}", "user", GrainIdKeyExtensions.CreateGuidKey(new(Dashed))),
            ($"user/{Dashed}+eu", "user", GrainIdKeyExtensions.CreateGuidKey(new(Dashed), "eu")),
            ("cart/42", "cart", IdSpan.Create("42")),
            ($"cart/{Dashed}", "cart", IdSpan.Create(Dashed)),
        ];
        foreach (var (written, type, key) in grains)
        {
            var grain = GrainId.Create(GrainType.Create(type), key);
            Assert.Equal((written, grain), (Known.Show(grain), Assert.Single(Known.Read(written)).Grain));
        }
    }

    [Theory]
    [InlineData("other/42", "other/42 other/2A")]
    [InlineData("other/7", "other/7")]
    [InlineData("other/ann", "other/ann")]
    [InlineData($"other/{Dashed}", $"other/{Dashed} other/0f8fad5bd9cb469fa16570867728950e")]
    [InlineData("other", "")]
    public void Nothing_is_guessed_about_an_unknown_class(string typed, string stored) =>
        Assert.Equal(stored, string.Join(' ', Known.Read(typed).Select(static one => one.Grain)));

    [Fact]
    [Trait("Check", "true")]
    public void The_record_keeps_its_format_and_the_classes_of_other_silos()
    {
        var merged = Parse("""1:{"user":"guid","order":"string"}""")
            .With(Parse("""1:{"order":"integer","cart":"string","box`1":"integer"}"""));

        Assert.Equal(Record.Replace("`", @"\u0060", StringComparison.Ordinal), Encoding.UTF8.GetString(merged.ToRecord()));
        Assert.Null(Parse("""2:{"order":"integer"}""").TypeOf(GrainType.Create("order")));
    }

    [Fact]
    public void A_class_with_two_key_types_is_not_recorded()
    {
        Assert.Equal(GrainKeyType.Integer, KeyTypeRecorder.KeyTypeOf(typeof(IGrainWithIntegerCompoundKey)));
        Assert.Null(KeyTypeRecorder.KeyTypeOf(typeof(TwoKeys)));
    }

    private static GrainKeyTypes Parse(string record) =>
        GrainKeyTypes.Of(new("k"u8.ToArray(), Encoding.UTF8.GetBytes(record), default, default, 1));

    internal abstract class TwoKeys : IGrainWithIntegerKey, IGrainWithStringKey;
}

using MultiDc.Host.Applications;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Tests.Applications;

public sealed class GrainNamesTests
{
    private static readonly Guid Guid = new("0f8fad5b-d9cb-469f-a165-70867728950e");

    private static readonly GrainNames Known = new(new(new Dictionary<string, GrainKeyType>
    {
        ["cart"] = GrainKeyType.String,
        ["order"] = GrainKeyType.Integer,
        ["user"] = GrainKeyType.Guid,
    }));

    [Fact]
    public void An_ID_is_shown_and_read_as_the_application_writes_it()
    {
        (string Id, string Type, IdSpan Key)[] grains =
        [
            ("order/42", "order", GrainIdKeyExtensions.CreateIntegerKey(42)),
            ("order/-1", "order", GrainIdKeyExtensions.CreateIntegerKey(-1)),
            ("order/42+eu/west", "order", GrainIdKeyExtensions.CreateIntegerKey(42, "eu/west")),
            ($"user/{Guid:D}", "user", GrainIdKeyExtensions.CreateGuidKey(Guid)),
            ($"user/{Guid:D}+eu", "user", GrainIdKeyExtensions.CreateGuidKey(Guid, "eu")),
            ("cart/42", "cart", IdSpan.Create("42")),
        ];
        foreach (var (id, type, key) in grains)
        {
            var tag = ApplicationKeys.TagOf(new(GrainType.Create(type), key));
            Assert.Equal(id, Known.Show(tag).Text);
            Assert.Equal([tag], Known.Read(id));
            Assert.Null(Known.ShowAsInteger(tag));
        }
    }

    [Fact]
    public void Every_ID_that_is_shown_can_be_typed()
    {
        GrainId[] grains =
        [
            GrainId.Create("cart", "a/{b}%%"),
            GrainId.Create("cart", "\e\\é"),
            GrainId.Create("cart", @"\x41"),
            GrainId.Create("order", "2A+\e"),
            GrainId.Create("cart", new string('k', 700)),
            GrainId.Create(new string('t', 50), new string('k', 700)),
            new(GrainType.Create("cart"), new IdSpan([0xFF, 0, (byte)'/'])),
        ];
        Assert.All(grains.Select(ApplicationKeys.TagOf), static tag => Assert.Contains(tag, Known.Read(Known.Show(tag).Text)));
    }

    [Fact]
    public void Without_a_record_of_the_class_both_readings_are_offered()
    {
        var names = new GrainNames(GrainKeyTypes.Unknown);

        Assert.Equal(["{order/42}", "{order/2A}"], names.Read("order/42"));
        Assert.Equal(("order/42", "order/66"), (names.Show("{order/42}").Text, names.ShowAsInteger("{order/42}")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("cart")]
    [InlineData("/ann")]
    public void Other_text_is_refused(string text) =>
        Assert.Equal("invalid", Assert.Throws<DataProblemException>(() => Known.Read(text)).Problem.Kind);
}

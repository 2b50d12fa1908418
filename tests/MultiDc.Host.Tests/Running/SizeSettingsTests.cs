using CsCheck;
using Microsoft.Extensions.Configuration;
using MultiDc.Routing.Settings;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

public sealed class SizeSettingsTests
{
    [Theory]
    [InlineData("4Gi", 4L << 30)]
    [InlineData(" 1.5 GiB\n", 3L << 29)]
    [InlineData("512mib", 512L << 20)]
    [InlineData("2G", 2_000_000_000)]
    [InlineData("500MB", 500_000_000)]
    [InlineData("1.073741824e+09", 1L << 30)]
    [InlineData("0x4000000B", (1L << 30) + 11)]
    public void A_size_can_have_a_unit(string text, long bytes)
    {
        var options = new MultiDcOptions();
        Assert.Empty(Bind("MemoryLimitBytes", text, options));
        Assert.Empty(Bind("backlogbytes", text, options));
        Assert.Equal((bytes, bytes), (options.MemoryLimitBytes, options.BacklogBytes));
    }

    [Theory]
    [InlineData("512m")]
    [InlineData("1,5Gi")]
    [InlineData("-1Gi")]
    [InlineData("4iB")]
    [InlineData("Gi")]
    [InlineData("9000000Ti")]
    public void Anything_else_is_refused_with_an_example(string text) => Assert.StartsWith(
        $"MultiDc:MemoryLimitBytes '{text}' is not a size, such as 4Gi", Assert.Single(Bind("MemoryLimitBytes", text, new())));

    [Fact]
    public void Any_text_is_a_size_or_is_refused_as_none() => Gen.String[Gen.Char["0199.e+ KMGTiBm"], 1, 8].Sample(
        static text => Assert.All(Bind("BacklogBytes", $"1{text}", new()), static problem => Assert.Contains("is not a size", problem)));

    private static IReadOnlyList<string> Bind(string name, string text, MultiDcOptions options) => SettingsSection.Bind(
        new ConfigurationBuilder().AddInMemoryCollection([new($"MultiDc:{name}", text)]).Build().GetSection("MultiDc"), options);
}

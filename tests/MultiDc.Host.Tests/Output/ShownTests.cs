using System.Text;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Tests.Output;

[Trait("Tier", "quick")]
public sealed class ShownTests
{
    [Theory]
    [InlineData("cart/42")]
    [InlineData("")]
    [InlineData("{\"a\":\"say \\\"hi\\\"\"}")]
    [InlineData("C:\\new\\table")]
    [InlineData("Café 👩‍🎨 'quoted' $x")]
    public void Ordinary_text_appears_as_it_is(string text) => Assert.Equal(text, Shown.Of(Encoding.UTF8.GetBytes(text)));

    [Theory]
    [InlineData("a\tb", @"$'a\tb'")]
    [InlineData("a\r\nb", @"$'a\r\nb'")]
    [InlineData("\u001b[2J", @"$'\x1b[2J'")]
    [InlineData("a\0\u007f\u0085", @"$'a\x00\x7f\u0085'")]
    [InlineData("it's\t\\", @"$'it\'s\t\\'")]
    [InlineData("a\u200Bb", @"$'a\u200bb'")]
    [InlineData("\u202Egnp.exe", @"$'\u202egnp.exe'")]
    [InlineData("a\u2028b", @"$'a\u2028b'")]
    [InlineData("$'a'", @"$'$\'a\''")]
    [InlineData("base64:AAEC", "$'base64:AAEC'")]
    public void What_could_be_mistaken_is_escaped(string text, string shown) => Assert.Equal(shown, Shown.Of(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void Bytes_that_are_no_text_appear_as_base64() => Assert.Equal("base64:AP8=", Shown.Of([0, 255]));

    [Fact]
    public async Task A_shell_reads_the_same_text_back()
    {
        if (!File.Exists("/bin/bash"))
        {
            return; // and nobody could paste it there
        }

        const string Text = "it's\ta \\ \u001b[31m\r\n\u0085\u202E é 👩‍🎨 a1";
        var bash = new TestProcess("/bin/bash", "-c", $"printf %s {Shown.Of(Encoding.UTF8.GetBytes(Text))}")
        {
            Environment = { ["LC_ALL"] = "C.UTF-8" },
        };
        Assert.Equal(Text, (await bash.RunAsync()).Output);
    }
}

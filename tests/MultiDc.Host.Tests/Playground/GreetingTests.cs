using MultiDc.Host.Playground;

namespace MultiDc.Host.Tests.Playground;

/// <summary>The commands that the playground suggests must reach the playground, and no other system.</summary>
[Trait("Tier", "quick")]
public sealed class GreetingTests
{
    [Theory]
    [InlineData(true, false, "", "terminal:\n  multidc put")]
    [InlineData(true, false, "MULTIDC_CONFIG", "terminal:\n  unset MULTIDC_CONFIG  #")]
    [InlineData(true, true, "MULTIDC_CA", "terminal:\n  Remove-Item env:MULTIDC_CA  #")]
    [InlineData(false, false, "", "terminal:\n  export MULTIDC_CONNECTION='Gateways=dc1=127.0.0.1:31000,")]
    [InlineData(false, true, "", "\n  $env:ConnectionStrings__multidc='Gateways=dc1=127.0.0.1:31000,")]
    public void It_says_what_must_come_before_them(bool isFound, bool isWindows, string variable, string expected) => Assert.Contains(
        expected,
        new Greeting(PlaygroundPorts.From(31000), isFound, isWindows, name => name == variable ? "set" : null).Write("folder")
            .ReplaceLineEndings("\n"),
        StringComparison.Ordinal);
}

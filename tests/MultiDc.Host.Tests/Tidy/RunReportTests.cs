namespace MultiDc.Host.Tests.Tidy;

/// <summary>What tests/scripts/report.awk shows of a failure.</summary>
[Trait("Tier", "system")]
[Trait("Group", "scripts")]
public sealed class RunReportTests
{
    [Theory]
    [InlineData("a &lt; b", "a < b")]
    [InlineData("1|2|3||4|5|6|", "1|2|3|4|5|6")]
    [InlineData("1|2|3|4|5|6|7", "1|2|3|... 5|6|7")]
    [InlineData("1|2|problem      lost|4|5|6", "1|2|... 4|5|6|problem 1 of 1: lost")]
    [InlineData("""1|{"problems":["a \"b\"","c]","d"],"e":["f"]}|3|4|5""", "1|... 3|4|5|problem 1 of 3: a 'b'|problem 2 of 3: c]")]
    [InlineData("""{"problems":[],"e":["f"]}""", """{"problems":[],"e":["f"]}""")]
    public async Task Six_lines_have_both_ends_of_a_message_and_the_problems_of_a_drill(string message, string shown) =>
        Assert.Equal(shown, await ShowAsync(message));

    [Fact]
    public async Task A_long_line_keeps_both_ends() =>
        Assert.Matches(@"^ax{119} \.{3} x{74}z$", await ShowAsync($"a{new string('x', 500)}z"));

    private static async Task<string> ShowAsync(string message)
    {
        var trx = $"<UnitTestResult testName=\"A\" outcome=\"Failed\">\n<Message>{message.Replace('|', '\n')}</Message>\n";
        var report = await new TestProcess("awk", "-f", Repository.PathOf("tests", "scripts", "report.awk")).RunAsync(trx);
        Assert.Equal(1, report.ExitCode);
        var lines = report.Output.Split('\n').Where(static line => line.StartsWith("    ", StringComparison.Ordinal));
        return string.Join('|', lines.Select(static line => line.Trim()));
    }
}

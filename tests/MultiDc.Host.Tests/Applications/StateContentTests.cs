using System.Text;
using MultiDc.Host.Applications;

namespace MultiDc.Host.Tests.Applications;

public sealed class StateContentTests
{
    [Theory]
    [InlineData("""{"a":1}""", "json", """{"a":1}""")]
    [InlineData(""" {"a":"/*exact3 */"}""", "json", """{"a":"/*exact3 */"}""")]
    [InlineData(" 1\n/*enums1 Status:Open=0,Paid=1*/", "json", "1")]
    [InlineData("#\n/*exact3 {\"id\":1}*/", "exact", """{"id":1}""")]
    [InlineData("#\n/*enums1 Status:Open=0*/\n/*exact3 {\"id\":1}*/", "exact", """{"id":1}""")]
    [InlineData(" {\"never\":\"read\"}\n/*exact3 {\"id\":1}*/", "exact", """{"id":1}""")]
    [InlineData("#orleans1\n\n/*exact3 1*/", "binary", "#orleans1\n\n/*exact3 1*/")]
    [InlineData(" <cart/>", "other", " <cart/>")]
    [InlineData("{} {}", "other", "{} {}")]
    [InlineData("", "other", "")]
    public void The_part_that_the_grain_reads_is_shown(string stored, string format, string shown)
    {
        var content = StateContent.Of(Encoding.UTF8.GetBytes(stored));

        Assert.Equal((format, shown), (content.Format, Encoding.UTF8.GetString(content.Bytes.Span)));
    }
}

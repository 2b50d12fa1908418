using System.Globalization;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;
using MultiDc.Host.Backups;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>The times of <c>--at</c>, as people write them.</summary>
public sealed class TypedTimeTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 30, 15, 0, 0, default);
    private static readonly TimeZoneInfo Berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");

    [Theory]
    [InlineData("ten minutes ago", "30 14:50:00")]
    [InlineData(" 1 Hour and 30 min ago", "30 13:30:00")]
    [InlineData("10m", "30 14:50:00")]
    [InlineData("now", "30 15:00:00")]
    [InlineData("14:05 utc", "30 14:05:00")]
    [InlineData("14:05 local", "30 13:05:00")]
    [InlineData("yesterday at 9:30 pm America/New_York", "30 02:30:00")]
    [InlineData("9:30 America/New_York", "30 14:30:00")]
    [InlineData("2026-12-30T14:05:07+0530", "30 08:35:07")]
    [InlineData("29.12.2026, 2pm UTC-3", "29 17:00:00")]
    [InlineData("Dec 29, 2026 14:05Z", "29 14:05:00")]
    [InlineData("Wed Dec 30 14:05:07 UTC 2026", "30 14:05:07")]
    [InlineData("Wed Dec 30 03:05:07 PM CET 2026", "30 14:05:07")]
    [InlineData("Wed 30 Dec 2026 02:05:07 PM UTC", "30 14:05:07")]
    [InlineData("Wed, 30 Dec 2026 15:05:07 +0100", "30 14:05:07")]
    [InlineData("Wed Dec 30 15:05:07 2026 +0100", "30 14:05:07")]
    [InlineData("Wed 2026-12-30 14:05:07 UTC", "30 14:05:07")]
    [InlineData("Wed Dec 30 2026 15:05:07 GMT+0100 (Central European Standard Time)", "30 14:05:07")]
    [InlineData("2026-12-30T14:05:07.999999999Z", "30 14:05:07")]
    [InlineData("2026-12-30T14:05:07,517946433+00:00", "30 14:05:07")]
    [InlineData("2026-12-30 14:05:07.5 +0000 UTC", "30 14:05:07")]
    [InlineData("[30/Dec/2026:14:05:07 +0000]", "30 14:05:07")]
    [InlineData("@1798639507", "30 14:05:07")]
    [InlineData("1798639507123", "30 14:05:07")]
    [InlineData("Wed Dec  2 14:05:07 +03 2026", "02 11:05:07")]
    [InlineData("23:55 yesterday UTC", "29 23:55:00")]
    [InlineData("23:55 local yesterday", "29 22:55:00")]
    [InlineData("1H30M AGO", "30 13:30:00")]
    [InlineData("half an hour ago", "30 14:30:00")]
    [InlineData("1 week ago", "23 15:00:00")]
    [InlineData("two weeks and 1 day ago", "15 15:00:00")]
    public void Times_are_read(string text, string expected) =>
        Assert.Equal(expected, TypedTime.Parse(text, Now, Berlin).ToString("dd HH:mm:ss", CultureInfo.InvariantCulture));

    [Theory]
    [InlineData("14:05", "needs a zone")]
    [InlineData("14:05 CST", "unknown or ambiguous")]
    [InlineData("2026-10-25 02:30 local", "daylight saving time")]
    [InlineData("03/04/2026 14:05Z", "wrong or ambiguous")]
    [InlineData("2026-12-30", "no time of day")]
    [InlineData("1 0 minutes ago", "no time of day")]
    [InlineData("2 months ago", "no time of day")]
    [InlineData("1M ago", "months or minutes")]
    [InlineData("-2 M", "months or minutes")]
    [InlineData("16:00Z", "in the future")]
    [InlineData("Tue Dec 30 14:05:07 UTC 2026", "wrong or ambiguous")]
    [InlineData("Monday 14:05Z", "wrong or ambiguous")]
    [InlineData("2026-07-01 14:05 CET", "unknown or ambiguous")]
    [InlineData("23:55 yesterday", "needs a zone")]
    [InlineData("two and a half hours ago", "no time of day")]
    public void Nothing_is_guessed(string text, string why) =>
        Assert.Contains(why, Assert.Throws<CommandException>(() => TypedTime.Parse(text, Now, Berlin)).Message, StringComparison.Ordinal);

    [Fact]
    public void What_is_printed_is_read_again_and_a_typing_error_is_read_or_refused()
    {
        const string Letters = " :-+/?&=%@.TZ019apm\0٣";
        for (var (random, i) = (new Random(1), 0); i < 3000; i++)
        {
            var time = Now.AddMilliseconds(-random.NextInt64(100_000_000_000));
            var (printed, segment) = (BackupManifest.Precisely(time), new SegmentName(random.Next(), time, "0a", i % 2 == 0));
            Assert.Equal((time, segment), (TypedTime.Parse(printed, Now, Berlin), SegmentName.Parse($"{segment}")));
            var (typed, name) = (Mistype(i % 2 == 0 ? printed : "90 days 3h ago"), Mistype($"{segment}"));
            Assert.True(Record.Exception(() => TypedTime.Parse(typed, Now, Berlin)) is null or CommandException, typed);
            Assert.Equal(name, SegmentName.Parse(name)?.ToString() ?? name);
            typed = Mistype("azure://a/b/c?endpoint=http://h:1/a&region=r");
            Assert.True(Record.Exception(() => BackupAddress.Parse(typed)) is null or BackupException, typed);

            string Mistype(string text) =>
                text.Remove(random.Next(text.Length), 1).Insert(random.Next(text.Length), $"{Letters[random.Next(Letters.Length)]}");
        }
    }
}

using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Scheduling;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;
using MultiDc.Host.Backups;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>Times, addresses, settings and files, as people write them.</summary>
public sealed class BucketInputTests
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

    [Theory]
    [InlineData("s3://id:SECRET/x@bucket/shop")]
    [InlineData("s3://bucket/shop?AWS_SECRET_ACCESS_KEY=SECRET")]
    [InlineData("s3://bucket?endpoint=https://id:SECRET%40host")]
    [InlineData("https://account.blob.core.windows.net/container?sv=1&sig=SECRET")]
    [InlineData("AccountName=a;AccountKey=SECRET")]
    [InlineData("s3:/bucket/SECRET")]
    public void An_address_with_a_secret_is_refused_and_not_repeated(string text) =>
        Assert.DoesNotContain("SECRET", Assert.Throws<BackupException>(() => BackupAddress.Parse(text)).Message, StringComparison.Ordinal);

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

    [Fact]
    public void Settings_have_defaults_and_a_backup_without_a_key_must_be_asked_for()
    {
        var plan = BackupPlan.Read(new() { To = "folder", Encryption = "None", At = "2:00" }, []);
        Assert.Equal((7, true, Now.AddHours(11)), (plan.Keep.TotalDays, plan.IsContinuous, plan.DueAfter(Now)));
        Assert.Equal(Now.AddHours(35), plan.DueAfter(Now.AddHours(11)));
        Require(new() { To = "folder" }, "Encryption=none");
        Require(new() { To = "folder", Encryption = "none", KeyFiles = ["key"] }, "Remove one");
        Require(new() { To = "folder", KeyFiles = ["0123abcd"] }, "key file number 1 does not exist");
        Require(new() { To = "folder", Encryption = "none", Every = "24:00:00" }, "Backup:Every");
        Require(new() { To = "folder", Encryption = "none", Keep = "7" }, "Backup:Keep");
        Require(new() { To = "s3://bucket" }, "MultiDc.Backup.S3");

        static void Require(BackupSettings settings, string text) => Assert.Contains(
            text, Assert.Throws<OptionsValidationException>(() => BackupPlan.Read(settings, [])).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1M", "1d", 36600 * 24, "no backup is deleted")]
    [InlineData(" 1.5M ", "1s", 36600 * 24, "no backup is deleted")]
    [InlineData("6m", "1d", 0.1, "at least Every")]
    [InlineData("7D", "1M", 7 * 24, "minutes, not months")]
    [InlineData("1H30M", "1h", 1.5, "^$")]
    public void A_doubtful_retention_is_reported_and_does_not_stop_the_silo(string keep, string every, double hours, string problem)
    {
        var plan = BackupPlan.Read(new() { To = "folder", Encryption = "none", Keep = keep, Every = every }, []);
        Assert.Equal(hours, plan.Keep.TotalHours);
        Assert.Matches(problem, new BackupMonitor(plan, TimeProvider.System, NullLogger.Instance).Status.Problem ?? "");
    }

    [Fact]
    public void Keys_and_credentials_are_read_as_editors_and_shells_save_them()
    {
        using var folder = new TemporaryFolder();
        var (file, key) = (folder.File("secret"), "a key of exactly thirty-two byte"u8.ToArray());
        File.WriteAllText(file, $"{Convert.ToBase64String(key)}\r\n", Encoding.Unicode);
        Assert.Equal([1], ObjectCodec.OfFiles([file]).Open("name", new ObjectCodec([key]).Seal("name", [1])));
        File.WriteAllText(file, "[default]\r\n# a=1\r\n\r\naws_access_key_id = id\r\nexport B=\"x==\"\r\n", Encoding.UTF8);
        Assert.Equal(("id", "x=="), (Credentials.Read(file)("AWS_ACCESS_KEY_ID"), Credentials.Read(file)("B")));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void An_object_is_compressed_and_no_byte_of_it_or_of_its_name_can_change(int keys)
    {
        var codec = new ObjectCodec([.. Enumerable.Repeat(new byte[32], keys)]);
        var stored = codec.Seal("name", [.. "plain text"u8, .. new byte[10_000]]);
        Assert.Equal((true, keys == 0), (stored.Length < 200, stored.AsSpan().IndexOf("plain text"u8) >= 0));
        Assert.Throws<BackupDamagedException>(() => codec.Open("other", stored));
        for (var at = 0; at < stored.Length; at++)
        {
            Assert.Throws<BackupDamagedException>(() => codec.Open("name", [.. stored[..at], (byte)~stored[at], .. stored[(at + 1)..]]));
            Assert.Throws<BackupDamagedException>(() => codec.Open("name", stored[..at]));
        }
    }

    [Theory]
    [InlineData(null, 3)]
    [InlineData(1_000_000L, 1)]
    public void The_spool_is_bounded_and_spares_the_disk(long? spareBytes, int fitting)
    {
        using var spool = new Spool(Path.GetTempPath, () => spareBytes) { MaxMemoryBytes = 1, MaxFileBytes = 2 };
        var items = Enumerable.Range(0, fitting).Select(number => spool.Add([(byte)number])).ToList();
        Assert.Throws<BackupException>(() => spool.Add([9]));
        Assert.Equal(Enumerable.Range(0, fitting), items.Select(item => (int)spool.Read(item).Single()));
    }
}

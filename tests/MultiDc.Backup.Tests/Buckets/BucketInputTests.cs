using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Scheduling;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Addresses, settings and files, as people write them.</summary>
public sealed class BucketInputTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 30, 15, 0, 0, default);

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

using CsCheck;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class IndexFormatTests
{
    private static readonly string GoldenFile = Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/indexes-1.txt");
    private static readonly ApplicationKeys Application = new("shop");
    private static readonly IndexKeys Keys = new(Application, "by-customer.1");

    /// <summary>MULTIDC_REWRITE=1 writes the file. If it changes, the format has changed.</summary>
    [Fact]
    public void Keys_and_values_are_those_of_the_golden_file()
    {
        const string Tag = "{order/17}";
        object[] values =
        [
            "ada", "", "ж😀\uD800", new string('x', 101), -1, 1L, ulong.MaxValue, DayOfWeek.Friday, true, -1.5m,
            new Guid("00112233-4455-6677-8899-aabbccddeeff"), Given.Noon, new DateTimeOffset(2026, 1, 31, 12, 0, 0, TimeSpan.FromHours(2)),
            new DateOnly(2026, 1, 31), new TimeOnly(12, 0), TimeSpan.FromSeconds(-1),
        ];
        string[] lines =
        [
            .. values.Select(static value => $"{value.GetType().Name} {Keys.Entry(IndexValue.Of(value)!, Tag)}"),
            Keys.Mark(Tag),
            $"{Keys.Tracking(GrainType.Create("order"), "a/b")}",
            $"{Keys.Progress(3)} {Json(new BuildProgress("shop", 7, [1, 2], 9))}",
            $"{Keys.Worker} {Json(new WorkerRecord(Guid.Empty, "eu/silo", "why", HasUnreadableState: true))}",
            $"{Keys.Audit} {Json(new AuditRecord(1, 2))}",
            Cursors.Of(Keys.Entry(IndexValue.Of("ada")!, Tag)),
        ];
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllLines(GoldenFile, lines);
        }

        Assert.Equal(File.ReadAllLines(GoldenFile), lines);

        static string Json<T>(T record) => System.Text.Encoding.UTF8.GetString(StoredValue.OfJson(record));
    }

    [Fact]
    public void The_keys_of_a_copy_are_those_of_the_golden_file_and_it_accepts_a_cursor_without_a_fingerprint()
    {
        var copy = new IndexKeys(Application, IndexIds.OfCopy("by-customer.1", "0123456789ab"));
        var entry = copy.Entry(IndexValue.Of("ada")!, "{order/17}");
        string[] lines = [entry, copy.Mark("{order/17}"), copy.Worker, copy.Audit, copy.AuditOfBuild("ba9876543210")];
        Assert.Equal(File.ReadAllLines(GoldenFile.Replace("indexes-1", "indexes-2", StringComparison.Ordinal)), lines);

        Assert.Equal(entry, System.Text.Encoding.UTF8.GetString(Cursors.ParseEntry(File.ReadAllLines(GoldenFile)[^1], copy)));
        var other = new IndexKeys(Application, IndexIds.OfCopy("by-customer.1", "ba9876543210"));
        Assert.Throws<ArgumentException>(() => Cursors.ParseEntry(Cursors.Of(entry), other));
    }

    [Fact]
    public void Entries_sort_like_their_values()
    {
        Check(Gen.Long);
        Check(Gen.Int[-3, 3]);
        Check(Gen.ULong);
        Check(Gen.Guid);
        Check(Gen.TimeSpan);
        Check(Gen.DateOnly);
        Check(Gen.Select(Gen.Int[0, 3], Gen.Enum<DateTimeKind>(), static (hours, kind) => new DateTime(2026, 1, 1, hours, 0, 0, kind)));
        Check(Gen.Select(Gen.Int, Gen.Int, Gen.Int, Gen.Bool, Gen.Byte[0, 28], static (a, b, c, sign, scale) =>
            new decimal(a, b, c, sign, scale)));
        decimal[] edges = [decimal.MinValue, -1m, -0.0m, 0m, 1e-28m, 1.0m, 1.00m, decimal.MaxValue];
        Check(Gen.Int[0, edges.Length - 1].Select(at => edges[at]));
        Check(Gen.Select(Gen.Int[0, 30], Gen.Int[-14, 14], static (hours, offset) =>
            new DateTimeOffset(new DateTime(2026, 1, 1).AddHours(hours), TimeSpan.FromHours(offset))));

        static void Check<T>(Gen<T> values)
            where T : IComparable<T> =>
            Gen.Select(values, values).Sample(static (one, other) => Assert.Equal(
                Math.Sign(one.CompareTo(other)), Math.Sign(string.CompareOrdinal(EntryOf(one), EntryOf(other)))));

        static string EntryOf(object value) => Keys.Entry(IndexValue.Of(value)!, "{a/b}");
    }

    [Fact]
    public void Every_grain_is_recovered_from_the_key_of_its_state()
    {
        var bytes = Gen.OneOf(Gen.Byte, Gen.Char["%+/}2"].Select(static c => (byte)c)).Array[1, 40];
        Gen.Select(bytes, bytes).Sample(static (type, key) =>
        {
            var grain = new GrainId(new(type), new(key));
            var parsed = StateKey.Parse(Application, System.Text.Encoding.UTF8.GetBytes(Application.State(grain, "a/b}")));
            Assert.Equal((grain, "a/b}"), (ApplicationKeys.GrainOf(parsed!.Tag), parsed.Name));
        });
    }

    [Fact]
    public void Any_text_is_a_cursor_of_the_query_or_is_refused() =>
        Gen.OneOf(Gen.String, Gen.String[Gen.Char["aW5kZXgv-_= \n"]].Select(static text => $"1.{text}")).Sample(static text =>
            Assert.Throws<ArgumentException>(() => Cursors.Parse(text, Keys.AllEntries)));
}

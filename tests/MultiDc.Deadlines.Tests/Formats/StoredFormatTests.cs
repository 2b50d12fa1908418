using System.Text;
using CsCheck;
using MultiDc.Backup;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Deadlines.Tests.Formats;

[Trait("Check", "true")]
public sealed class StoredFormatTests
{
    private static readonly DeadlineKeys Keys = new(new("shop"));

    /// <summary>The file has a key, a mark and their value. If it has to change, the format changes.</summary>
    [Fact]
    public void Version_1_is_written_and_read_as_in_the_golden_file()
    {
        var golden = File.ReadAllLines(Repository.PathOf("tests/MultiDc.Deadlines.Tests/Formats/stored-1.txt"));
        var grain = GrainId.Create("order", "eu/{7}");
        var id = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff");
        var deadline = StoredDeadline.Of(grain, "expire/é", new(2030, 1, 1, 1, 0, 0, TimeSpan.FromHours(1)), id);

        string[] written = [Keys.Key(deadline), Keys.Mark(deadline), Encoding.UTF8.GetString(StoredValue.OfJson(deadline))];
        Assert.Equal(golden, written);
        var mark = Entry(golden[1], Encoding.UTF8.GetBytes(golden[2]));
        Assert.Equal(deadline, StoredValue.JsonOf<StoredDeadline>(mark));
        Assert.Equal(1_893_456_000_000, Keys.TimeOf(mark));
        Assert.Throws<OrleansException>(() => StoredValue.JsonOf<StoredDeadline>(mark with { Value = "2:{}"u8.ToArray() }));
    }

    [Fact]
    public void Any_grain_is_read_back_and_a_restore_finds_the_same_mark() =>
        Gen.Select(Gen.Byte.Array[1, 40], Gen.Byte.Array[1, 700], Gen.Char["a/%{}é "].Array[1, 100], Gen.Long[0, 253_402_300_799_999])
            .Sample(static (type, key, name, at) =>
            {
                var grain = new GrainId(new GrainType(type), new IdSpan(key));
                var deadline = StoredDeadline.Of(grain, new(name), DateTimeOffset.FromUnixTimeMilliseconds(at), Guid.NewGuid());
                var mark = Entry(Keys.Mark(deadline), StoredValue.OfJson(deadline));

                Assert.Equal(grain, StoredValue.JsonOf<StoredDeadline>(mark).GrainId);
                Assert.Equal(at, Keys.TimeOf(mark));
                Assert.True(Keys.Marks(at, at + 1).Contains(mark.Key.Span) && !Keys.Marks(0, at).Contains(mark.Key.Span));
                var restored = DeadlineMarks.For(new PutOperation(Encoding.UTF8.GetBytes(Keys.Key(deadline)), mark.Value));
                Assert.Equal(mark.Key.ToArray(), restored?.Key.ToArray());
            });

    private static KeyValueEntry Entry(string key, byte[] value) => new(Encoding.UTF8.GetBytes(key), value, new(1), new(1), 1, default);
}

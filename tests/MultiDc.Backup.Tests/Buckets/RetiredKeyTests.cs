using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>A restore passes over a point with a retired key, but must report a damaged one.</summary>
public sealed class RetiredKeyTests
{
    private const string Name = "chains/orders/point";

    private static readonly byte[] OldKey = [.. Enumerable.Repeat((byte)1, ObjectCodec.KeyBytes)];
    private static readonly byte[] NewKey = [.. Enumerable.Repeat((byte)2, ObjectCodec.KeyBytes)];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_changed_byte_makes_a_given_key_look_retired(bool isEncrypted)
    {
        var stored = new ObjectCodec(isEncrypted ? [OldKey] : []).Seal(Name, "content"u8);
        var reader = new ObjectCodec(isEncrypted ? [NewKey, OldKey] : []);

        Assert.All(Enumerable.Range(0, stored.Length), at =>
        {
            var damaged = stored.ToArray();
            damaged[at] ^= 1;
            Assert.False(reader.LacksKeyOf(Name, damaged));
        });
    }

    [Fact]
    public void A_key_that_was_not_given_is_retired()
    {
        var stored = new ObjectCodec([OldKey]).Seal(Name, "content"u8);

        Assert.True(new ObjectCodec([NewKey]).LacksKeyOf(Name, stored));
        Assert.True(new ObjectCodec([]).LacksKeyOf(Name, stored));
    }
}

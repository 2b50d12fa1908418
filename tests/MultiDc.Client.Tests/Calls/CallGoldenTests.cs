using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using Orleans.Serialization;

namespace MultiDc.Client.Tests.Calls;

/// <summary>What calls of many requests look like on the wire, which clients and silos of other versions read and write.</summary>
[Trait("Check", "true")]
public sealed class CallGoldenTests : IDisposable
{
    private const string WritesHex =
        "20E820000921E820E8000FE021E80003E0310194C12A62294D756C746944632E5075744F7065726174696F6EE840050102C101E8E840030321E80001E0E0"
        + "81002D310100000000C101C101C10101010101C101E020E820E80011E021E8000BE03903E84005010221E8400D6C6561646572010DE0E8E8400121E80013"
        + "E0E081002D310100000000C101C101C10101010101C101E020E820E80011E021E8000DE03101CDB5FCD92F4D756C746944632E44656C6574654F70657261"
        + "74696F6EE840050102C101E8E8E08180C3C90100000000C101C101C10101010101C101E020E820E80011E021E8000FE03101BEF657C73D4D756C74694463"
        + "2E436F6D70617265416E645365744F7065726174696F6EE840050102C101E8E8C001410303E08180C3C90100000000C101C101C10101010101C101E0E0C1"
        + "01E0";
    private const string OutcomesHex =
        "20E820000D31012245C63E1F4D756C746944632E4170706C696564E8E8E820E80017E0E030012EA4D23D214D756C746944632E52656A6563746564E8E8E8"
        + "0803094111746F6F206D756368C101C10181307500000000000002010101E03803E8E8E820E80019E0E03001D2DC316D2B4D756C746944632E4170706C69"
        + "65644E756D626572E8E8E820E8001BE0E8E8000FE0D8050F30015DF892AB1F4D756C746944632E556E6B6E6F776EE8E8E8401377686F206B6E6F7773E0E0"
        + "E0";
    private const string ReadsHex =
        "20E820000521E84005010281002D310100000000C1010101010101010101C101E020E840050102818096980000000000C1010101010101010101C101E0E0"
        + "C1010101E0";
    private const string EntriesHex =
        "20E820000B3101B45A261E254D756C746944632E52656164536572766564E8E8E820E840050102410703040521E80029E021E8002BE0010521E80011E0E0"
        + "21E8003DE081000000000000000021E84007646331E009030DE030015EFAB011294D756C746944632E5265616452656A6563746564E8E8E8080305411B61"
        + "6E6F74686572206C6561647321E8C027E0C10103090101E03803E8E8E8C00121E8003DE081000000000000000021E8C027E009030DE0D8052B3803E8E8E8"
        + "20E840050102410121E80029E021E8002BE0010521E80001E0E021E8003FE0C10121E8C027E0090301E0E0E0";

    private readonly ServiceProvider services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    public void Dispose() => services.Dispose();

    [Fact]
    public void Writes_are_written_as_ever_and_read() => WrittenAsEverAndRead(
        new WriteManyRequest(
        [
            new(new(7), new(1), new PutOperation(Bytes(1, 2), Bytes(3)), TimeSpan.FromSeconds(2)),
            new(new(8), new(5), new PutOperation(Bytes(1, 2), ReadOnlyMemory<byte>.Empty) { Lease = new(9), Guard = new Guard("leader", 6) }, TimeSpan.FromSeconds(2)),
            new(new(8), new(6), new DeleteOperation(Bytes(1, 2)), TimeSpan.FromSeconds(3)),
            new(new(8), new(7), new CompareAndSetOperation(Bytes(1, 2), null, Bytes(3)), TimeSpan.FromSeconds(3)),
        ]),
        WritesHex);

    [Fact]
    public void Outcomes_are_written_as_ever_and_read()
    {
        var refused = new Rejected(RejectionReason.Overloaded, "too much") { RetryAfter = TimeSpan.FromMilliseconds(3) };
        WrittenAsEverAndRead(new WriteManyReply([new Applied(new(11)), refused, new Applied(new(12)), new AppliedNumber(new(13), -4), refused, new Unknown("who knows")]), OutcomesHex);
    }

    [Fact]
    public void Reads_are_written_as_ever_and_read() => WrittenAsEverAndRead(new ReadManyRequest([new(Bytes(1, 2), TimeSpan.FromSeconds(2)), new(Bytes(1, 2), TimeSpan.FromSeconds(1))]), ReadsHex);

    [Fact]
    public void Entries_are_written_as_ever_and_read()
    {
        DatacenterId from = new("dc1");
        var refused = new ReadRejected(RejectionReason.NotLeader, "another leads", from) { LeaderOrdinal = 2 };
        WrittenAsEverAndRead(
            new ReadManyReply(
            [
                new ReadServed(new(Bytes(1, 2), Bytes(3, 4, 5), new(20), new(21), 2, new(8)), new(30), TimeSpan.Zero, from, ReadLevelKind.Linearizable),
                refused,
                new ReadServed(null, new(30), TimeSpan.Zero, from, ReadLevelKind.Linearizable),
                refused,
                new ReadServed(new(Bytes(1, 2), ReadOnlyMemory<byte>.Empty, new(20), new(21), 2), new(31), null, from),
            ]),
            EntriesHex);
    }

    private void WrittenAsEverAndRead<T>(T value, string hex)
    {
        var serializer = services.GetRequiredService<Serializer<T>>();
        Assert.Equal(hex, Convert.ToHexString(serializer.SerializeToArray(value)));

        // What was read is the same when it is written the same, lists and bytes included, which records compare by reference.
        Assert.Equal(hex, Convert.ToHexString(serializer.SerializeToArray(serializer.Deserialize(Convert.FromHexString(hex)))));
    }

    private static ReadOnlyMemory<byte> Bytes(params byte[] bytes) => bytes;
}

using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>What transactions and cuts look like on the wire.</summary>
[Trait("Check", "true")]
public sealed class StepGoldenTests
{
    private const string Hex =
        "20001131013C4AC7A92D4D756C746944632E42617463684F7065726174696F6EE840036BC101E8E82020E0E0212000033101CDB5FCD92F4D756C74694463"
        + "2E44656C6574654F7065726174696F6EE840036BC101E8E8E0E0E02120E0E00103E0300177B8EC5E314D756C746944632E507265706172654F7065726174"
        + "696F6EE84001C101E8E820E8000901070109E0E8E820E840036BC101E8E820C00FE021200003D90517E0E021C01FE00101E00125810A00000000000000E0"
        + "300165EE643C2F4D756C746944632E46696E6973684F7065726174696F6EE84001C101E8E820E8000901070109E0E8E80003E03001490893CB294D756C74"
        + "6944632E41736B4F7065726174696F6EE84001C101E8E820E8000901070109E0E8E8E03001C887B907294D756C746944632E4170706C6965644261746368"
        + "E8E8E820E8000BE0E8E800032120E0E0210103010520E8000DE0E0E030012EA4D23D214D756C746944632E52656A6563746564E8E8E80803094101C101C1"
        + "01C10102010103E03001B2BF4B3E274D756C746944632E5363616E52657175657374E84001C1010105810000000000000000C10101010101C10101010903"
        + "09E030017CDDB23A234D756C746944632E5363616E5265706C79E83001D09F07022F4D756C746944632E4B657956616C7565456E7472795B5DE00101C101"
        + "21E80011E0010121E8000FE0E0E0";

    [Fact]
    public void Requests_and_replies_are_written_as_ever_and_read()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer<object[]>>();
        var (attempt, batch) = (new AttemptId(2, 3, 4), BatchOperation.Of(null, [Do.Delete("k")]));
        object[] all =
        [
            batch with { SpansShards = true },
            new PrepareOperation(attempt, batch) { BegunAtTicks = 9, ReservesFor = TimeSpan.FromTicks(10) },
            new FinishOperation(attempt, true),
            new AskOperation(attempt),
            new AppliedBatch(new(5), true, []) { OtherShards = new() { [1] = new(6) } },
            KeyValueStateMachine.Held with { Detail = "" },
            new ScanRequest(default, null, 1, default) { Cut = CutStep.Pause },
            new ScanReply(Array.Empty<KeyValueEntry>(), false, null, new(8)) { UnchangedSince = new(7) },
        ];

        // A scan ends with its priority, whether it counts and its origin, and its reply with the keys left out.
        // The message of a split follows in both. A scan also says whether a follower may serve it.
        // A look has the revision of the previous one, and its reply has the leader's rest and pause. Index trackers follow, then
        // whether a look awaits intents and whose values a scan needs, and the last transaction. A batch ends with its indexes.
        var today = Hex.Replace("090309E0", "090309010101010101C1010101C10102010101C101E0", StringComparison.Ordinal)
            .Replace("21E8000FE0E0E0", "21E8000FE00101C101C1010101C101C101E0E0", StringComparison.Ordinal)
            .Replace("E0E00103E03001", "E0E00103C101E03001", StringComparison.Ordinal)
            .Replace("C01FE00101E0", "C01FE00101C101E0", StringComparison.Ordinal);
        Assert.Equal(today, Convert.ToHexString(serializer.SerializeToArray(all)));
        Assert.Equal(today, Convert.ToHexString(serializer.SerializeToArray(serializer.Deserialize(Convert.FromHexString(Hex)))));
    }
}

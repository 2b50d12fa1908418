using MultiDc.Grains;
using MultiDc.Server.Diagnostics.Reconnecting;

namespace MultiDc.Server.Tests.Links;

/// <summary>What the results of link probes mean.</summary>
public sealed class ProbeRecordTests
{
    private const string Open = "10.0.0.5:11111@7";
    private const string GoldenRequest = "4D44500112000000" + "01000000020003000405060708090A0B" + "016F";

    private const string GoldenAnswer = "4D44500129000000" + "0173" + "0163" + "0164" + "0161" + "01"
        + "0000000000000000000000000000000000000000000000000000000000000000";

    /// <param name="probes">Each probe's result. The open connection answers promptly, unless a slash says otherwise.</param>
    /// <param name="reported">The problem after each probe.</param>
    [Theory]
    [InlineData("Certificate Certificate ok", "- Certificate -")]
    [InlineData("Key Key ok", "- Key -")]
    [InlineData("Address Address ok", "- Address -")]
    [InlineData("Network Network Network ok", "- - Network -")]
    [InlineData("Dns Dns Dns ok", "- - Dns -")]
    [InlineData("Network Network ok Network Network", "- - - - -")]
    [InlineData("Network/Late Network/Late Network/Late Dns/Late Dns/Late Dns/Late", "- - - - - -")]
    [InlineData("Network Network Network/Late Network Network Network", "- - - - - Network")]
    [InlineData("Certificate/Late Certificate/Late", "- Certificate")]
    [InlineData("Conflict/None Conflict/None Conflict/None Certificate/None Certificate/None", "- - - - -")]
    [InlineData("Network Network Network Network/None Network/Late ok", "- - Network Network Network -")]
    [InlineData("Network Network Certificate", "- - -")]
    [InlineData("Key Key Certificate Certificate", "- Key Key Certificate")]
    [InlineData("Conflict ok Conflict ok Conflict ok ok ok ok", "- - - - Conflict Conflict Conflict Conflict -")]
    [InlineData("Conflict Conflict ok ok ok ok Conflict", "- - - - - - -")]
    public void A_failure_is_reported_once_it_is_confirmed(string probes, string reported)
    {
        var record = ProbeRecord.Clean;
        var seen = new List<string>();
        foreach (var probe in probes.Split(' ').Select(static probe => probe.Split('/')))
        {
            var open = probe is [_, var answer] ? Enum.Parse<OpenAnswer>(answer) : OpenAnswer.Prompt;
            record = FailureOf(probe[0]) is { } failure ? record.AfterFailure(failure, open) : record.AfterSuccess();
            seen.Add(record.Problem?.Fault.ToString() ?? "-");
        }

        Assert.Equal(reported, string.Join(' ', seen));
    }

    [Fact]
    public void A_link_is_tested_more_often_from_its_first_failure_until_it_works()
    {
        var failed = ProbeRecord.Clean.AfterFailure(new(LinkFault.Network, ""), OpenAnswer.Prompt);
        Assert.Equal([false, true, false], [ProbeRecord.Clean.IsSuspect, failed.IsSuspect, failed.AfterSuccess().IsSuspect]);
    }

    [Theory]
    [InlineData("shop", "east", true, true, "ok")]
    [InlineData("shop", "east", true, false, "Conflict")]
    [InlineData("shop", "east", false, true, "Key")]
    [InlineData("shop", "east", false, false, "Key")]
    [InlineData("shop", "west", true, false, "Address")]
    [InlineData("bank", "east", false, false, "Address")]
    public void Another_silo_is_accepted_only_from_the_same_cluster(
        string system, string cluster, bool hasSameKey, bool knowsOpenSilo, string expected)
    {
        var answer = new ProbeAnswer(system, cluster, cluster, "10.0.0.6:11111@9", knowsOpenSilo, []);
        Assert.Equal(expected, ProbeFailure.Of(answer, "shop", "east", Open, hasSameKey)?.Fault.ToString() ?? "ok");
    }

    [Theory]
    [InlineData("Network ok", "ok")]
    [InlineData("Certificate ok", "ok")]
    [InlineData("ok Conflict", "Conflict")]
    [InlineData("Network Certificate", "Certificate")]
    [InlineData("Network Network", "Network")]
    public void One_working_address_of_a_name_is_enough_unless_another_conflicts(string results, string expected) =>
        Assert.Equal(expected, ProbeFailure.OfAddresses([.. results.Split(' ').Select(FailureOf)])?.Fault.ToString() ?? "ok");

    [Fact]
    [Trait("Check", "true")]
    public async Task The_bytes_of_version_1_stay()
    {
        var request = new ProbeRequest(new("00000001-0002-0003-0405-060708090a0b"), "o");
        Assert.Equal(GoldenRequest, Convert.ToHexString(ProbeWire.Encode(request)));
        Assert.Equal(request, await ProbeWire.ReadRequestAsync(StreamOf(GoldenRequest), default));
        Assert.Equal(GoldenAnswer, Convert.ToHexString(ProbeWire.Encode(new ProbeAnswer("s", "c", "d", "a", true, new byte[32]))));
        Assert.Equal(GoldenAnswer, Convert.ToHexString(ProbeWire.Encode(await ProbeWire.ReadAnswerAsync(StreamOf(GoldenAnswer), default))));
    }

    [Theory]
    [InlineData("4D4450020100000000")]
    [InlineData("4D44500101100000")]
    [InlineData("4D445001FFFFFFFF")]
    [InlineData("4D4450010100000000")]
    [InlineData("4D44500115000000" + "01000000020003000405060708090A0B" + "FFFFFFFFFF")]
    public Task A_malformed_request_is_refused(string bytes) =>
        Assert.ThrowsAsync<InvalidDataException>(() => ProbeWire.ReadRequestAsync(StreamOf(bytes), default));

    private static MemoryStream StreamOf(string hex) => new(Convert.FromHexString(hex));

    private static ProbeFailure? FailureOf(string result) => result == "ok" ? null : new(Enum.Parse<LinkFault>(result), result);
}

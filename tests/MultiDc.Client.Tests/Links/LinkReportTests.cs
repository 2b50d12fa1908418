using System.Net.Sockets;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Tests.Links;

public sealed class LinkReportTests
{
    private static readonly LinkTrouble Refused = LinkTrouble.Of(new SocketException((int)SocketError.ConnectionRefused));
    private readonly LogLines log = new();
    private readonly LinkReport report;

    public LinkReportTests() => report = new(new("dc2"), ["g1:1", "g2:2"], log.Logger);

    private List<string> Lines => [.. log.Records.Select(static line => $"{line.Level}: {line.Message}")];

    [Fact]
    public void Each_way_there_and_back_is_one_line_however_often_gateways_are_tried()
    {
        report.Note(0, null);
        report.Note(1, null);
        for (var cycle = 0; cycle < 2; cycle++)
        {
            for (var attempt = 0; attempt < 5; attempt++)
            {
                report.Note(0, LinkTrouble.Closed);
                report.Note(1, Refused);
            }

            Assert.Equal("it closed the connection; connection refused", report.Trouble);
            Assert.Null(report.Refusal);
            report.Note(1, null);
            report.Note(0, null);
            Assert.Null(report.Trouble);
        }

        const string Down = "Warning: Datacenter dc2 is down: g1:1: it closed the connection; g2:2: connection refused";
        const string Back = "Warning: Datacenter dc2 is back, through gateway g2:2";
        Assert.Equal(["Information: Datacenter dc2 is up, through gateway g1:1", Down, Back, Down, Back], Lines);
    }

    [Theory]
    [InlineData("it closed the connection instead of encrypting it", false)]
    [InlineData("its certificate has expired", true)]
    public void An_abandoned_TLS_handshake_does_not_prove_that_a_gateway_is_down(string reason, bool isMistake)
    {
        report.Note(0, Refused);
        report.Note(1, LinkTrouble.Of(new TlsException(reason, isMistake)));

        Assert.Equal(isMistake, report.IsCertainlyDown);
    }

    [Fact]
    public void One_gateway_of_two_is_no_datacenter()
    {
        report.Note(0, null);
        report.Note(1, Refused);
        Assert.Single(Lines);
        Assert.Null(report.Trouble);
    }

    [Fact]
    public void What_somebody_must_correct_is_told_once_with_the_datacenters_line_or_by_itself()
    {
        var other = LinkTrouble.OtherSystem("shop", "staging");
        report.Note(0, other);
        report.Note(0, other);
        report.Note(1, null);
        const string Up = "Information: Datacenter dc2 is up, through gateway g2:2";
        Assert.Equal([$"Error: Gateway g1:1 of datacenter dc2 cannot be used: {other.Text}", Up], Lines);
        Assert.Equal("it belongs to system 'shop', and MultiDc:ClusterId is 'staging' here", other.Text);
        report.Note(1, other);
        report.Note(0, other);
        Assert.Equal(3, Lines.Count);
        Assert.Equal(other.Text, report.Refusal);
    }

    [Theory]
    [InlineData("Unable to connect to 127.0.0.1:1. Error: ConnectionRefused", "connection refused")]
    [InlineData("Unable to connect to 127.0.0.1:1. Error: HostUnreachable", "no route to it")]
    [InlineData("Connection terminated prematurely", "it closed the connection")]
    [InlineData("the name x cannot be resolved: no such host", "the name x cannot be resolved: no such host")]
    public void The_cause_is_in_the_innermost_exception(string message, string text) => Assert.Equal(new LinkTrouble(text), Of(message));

    [Fact]
    public void Another_datacenters_gateway_is_a_mistake_of_somebody() =>
        Assert.Equal(LinkTrouble.OtherCluster("dc1"), Of("Unexpected cluster id \"dc1\", expected \"dc2\""));

    private static LinkTrouble Of(string message) =>
        LinkTrouble.Of(new InvalidOperationException("Unable to connect to any of the 1 available gateways.", new OrleansException(message)));
}

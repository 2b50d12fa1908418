using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

public sealed class CpuPressureTests
{
    private readonly FakeTimeProvider time = new();
    private readonly CpuPressure cpu;
    private ThreadTimes each = new(TimeSpan.FromHours(1), TimeSpan.FromHours(1));

    public CpuPressureTests() => cpu = new(() => new() { ["1"] = each, ["2"] = each }, time);

    [Theory]
    [InlineData(0.5, 9, "it gets 0.10 cores while 1.8 threads wait to run")]
    [InlineData(0.5, 1, null)]
    [InlineData(4, 6, null)]
    public void A_process_is_starved_if_it_is_neither_idle_nor_busy(double ran, double waited, string? expected)
    {
        PassTenSeconds(ran, waited);
        Assert.Equal(expected, cpu.DescribeStarvation());
    }

    [Fact]
    public void A_starved_silo_blames_a_datacenter_only_if_the_silence_outlasts_the_starvation()
    {
        var log = new LogLines();
        var report = new LinkReport(new("dc2"), ["g:1"], log.Logger, cpu);
        var silence = LinkTrouble.Silence(TimeSpan.FromSeconds(1));
        PassTenSeconds(0.5, 9);
        report.Note(0, silence);
        report.Note(0, silence);
        Assert.StartsWith("This silo is starved of CPU", Assert.Single(log.Records).Message);

        PassTenSeconds(0.5, 0);
        report.Note(0, silence);
        Assert.Single(log.Records, static line => line.Message.StartsWith("Datacenter dc2 is down", StringComparison.Ordinal));
    }

    [Fact]
    public void Starvation_is_reported_after_a_datacenter_was_really_down()
    {
        var log = new LogLines();
        var report = new LinkReport(new("dc2"), ["g:1"], log.Logger, cpu);
        PassTenSeconds(0.5, 9);
        report.Note(0, LinkTrouble.Closed);
        report.Note(0, LinkTrouble.Silence(TimeSpan.FromSeconds(1)));
        Assert.Equal(["Datacenter", "This"], log.Records.Select(static line => line.Message.Split(' ')[0]));
    }

    private void PassTenSeconds(double ran, double waited)
    {
        each = new(each.Ran + TimeSpan.FromSeconds(ran), each.Waited + TimeSpan.FromSeconds(waited));
        time.Advance(TimeSpan.FromSeconds(10));
    }
}

using MultiDc.Host.Locking;

namespace MultiDc.Host.Tests.Shell;

public sealed class SignalRoutingTests
{
    // A word is a tick, in which multidc (m), the probe inside its group (i) or that outside (o) reports the signal.
    [Theory]
    [InlineData("m m -", "OnlyUs OnlyUs")]
    [InlineData("mi -", "Group")]
    [InlineData("m i", "Group")]
    [InlineData("i - - - - - - m -", "Group")]
    [InlineData("mi m -", "Group Group")]
    [InlineData("mi - - - m -", "Group OnlyUs")]
    [InlineData("mo i", "All")]
    [InlineData("mi o", "All")]
    public void The_probes_tell_who_has_a_signal_in_whatever_order_they_report(string ticks, string reaches)
    {
        var (routing, bit) = (new SignalRouting(), Signals.BitOf(Signals.Terminate));
        var due = ticks.Split(' ').SelectMany(tick =>
            routing.Tick(tick.Contains('m') ? [Signals.Terminate] : [], tick.Contains('i') ? bit : 0, tick.Contains('o') ? bit : 0));
        Assert.Equal(reaches, string.Join(' ', due.Select(static one => one.Reach)));
    }

    // Process 1 is the command. It and 2 are in group 7, and 3 has left that.
    [Theory]
    [InlineData(Signals.Interrupt, "OnlyUs", 7, "123")]
    [InlineData(Signals.Interrupt, "Group", 7, "")]
    [InlineData(Signals.Interrupt, "Group", 6, "123")]
    [InlineData(Signals.Terminate, "Group", 7, "3")]
    [InlineData(Signals.Terminate, "All", 7, "")]
    [InlineData(Signals.Abort, "OnlyUs", 7, "1")]
    public void A_signal_goes_to_those_that_lack_it(int signal, string reach, int ownGroup, string targets)
    {
        ProcessEntry[] running = [new(new(1, 0), 0, 7), new(new(2, 0), 1, 7), new(new(3, 0), 1, 3)];
        var found = SignalRouting.Targets(signal, Enum.Parse<SignalReach>(reach), running, running[0], ownGroup, commandOnly: false);
        Assert.Equal(targets, string.Concat(found.Select(static one => one.Id)));
    }
}

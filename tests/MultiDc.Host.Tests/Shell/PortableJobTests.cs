using MultiDc.Host.Locking;

namespace MultiDc.Host.Tests.Shell;

/// <summary>What <c>multidc lock</c> uses on other systems than Linux.</summary>
[Trait("Tier", "quick")]
public sealed class PortableJobTests
{
    [Theory]
    [InlineData("exit $MULTIDC_LOCK_TOKEN", 0, false, 7)]
    [InlineData("exec sleep 600", Signals.Terminate, false, 143)]
    [InlineData("exec sleep 600", 0, true, null)]
    public void It_ends_by_itself_by_a_signal_or_with_the_lock(string line, int signal, bool isLost, int? exitCode)
    {
        using var job = new PortableJob(new(["/bin/sh", "-c", line], false, false), "7");
        job.Pass(signal);
        Assert.Equal(exitCode, job.WaitOrKill(new(isLost)));
    }
}

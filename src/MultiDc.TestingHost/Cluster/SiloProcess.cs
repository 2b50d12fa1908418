using Microsoft.Extensions.Hosting;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Cluster;

/// <summary>One run of a silo, as Orleans' cluster holds it. Every way of ending it leads to the same code.</summary>
internal sealed class SiloProcess : InProcessSiloHandle
{
    private readonly Func<IHost, CancellationToken, Task> end;
    private int hasEnded;

    /// <param name="started">The handle that Orleans has made. This one takes its place.</param>
    /// <param name="end">Stops the host and disposes of it. A token that is cancelled already means a crash.</param>
    public SiloProcess(InProcessSiloHandle started, Func<IHost, CancellationToken, Task> end)
    {
        this.end = end;
        (Name, SiloHost, SiloAddress, GatewayAddress) = (started.Name, started.SiloHost, started.SiloAddress, started.GatewayAddress);
    }

    public override bool IsActive => Volatile.Read(ref hasEnded) == 0;

    public override Task StopSiloAsync(bool stopGracefully) => StopSiloAsync(new CancellationToken(canceled: !stopGracefully));

    public override Task StopSiloAsync(CancellationToken ct) =>
        Interlocked.Exchange(ref hasEnded, 1) == 0 ? end(SiloHost, ct) : Task.CompletedTask;
}

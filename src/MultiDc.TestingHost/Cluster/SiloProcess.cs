using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Cluster;

/// <summary>One run of a silo, as Orleans' cluster holds it. Every way of ending it leads to the same code.</summary>
internal sealed class SiloProcess : InProcessSiloHandle
{
    private readonly Func<IHost, CancellationToken, Task> end;
    private int hasEnded;

    /// <param name="name">What Orleans' cluster calls the silo.</param>
    /// <param name="host">The host, which has started.</param>
    /// <param name="end">Stops the host and disposes of it. A token that is cancelled already means a crash.</param>
    public SiloProcess(string name, IHost host, Func<IHost, CancellationToken, Task> end)
    {
        this.end = end;
        var silo = host.Services.GetRequiredService<ILocalSiloDetails>();
        (Name, SiloHost, SiloAddress, GatewayAddress) = (name, host, silo.SiloAddress, silo.GatewayAddress);
    }

    public override bool IsActive => Volatile.Read(ref hasEnded) == 0;

    public override Task StopSiloAsync(bool stopGracefully) => StopSiloAsync(new CancellationToken(canceled: !stopGracefully));

    public override Task StopSiloAsync(CancellationToken ct) =>
        Interlocked.Exchange(ref hasEnded, 1) == 0 ? end(SiloHost, ct) : Task.CompletedTask;
}

using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Control;

/// <summary>A member that was cut off while its group removed it hears nothing of it, so it must look by itself now and then.</summary>
internal sealed partial class MembershipCheck(LocalReplicas locals, ILogger<MembershipCheck> logger) : IBackgroundJob
{
    public TimeSpan? NextPause(Periods periods) => periods.MemberCheck;

    public Task RunAsync(CancellationToken stoppingToken)
    {
        locals.CheckMembership();
        return Task.CompletedTask;
    }

    [LoggerMessage(1360, LogLevel.Warning, "Cannot check whether this silo's replicas are still members of their groups")]
    public partial void LogFailure(Exception exception);
}

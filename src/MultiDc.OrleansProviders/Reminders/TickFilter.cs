using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Lets a tick leave Orleans' reminder service only if this silo has claimed it. So a cluster that does not fire a reminder does not
/// activate its grain either. It asks for other services late, because they need the call filters.
/// </summary>
internal sealed class TickFilter(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private readonly Lazy<TickClaims?> claims = new(() => CreateClaims(services));

    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.SourceContext is IReminderService && context.Request.GetInterfaceType() == typeof(IRemindable) && claims.Value is { } ticks
            ? FireAsync(context, ticks)
            : context.Invoke();

    private async Task FireAsync(IOutgoingGrainCallContext context, TickClaims ticks)
    {
        var (name, tick) = ((string)context.Request.GetArgument(0)!, (TickStatus)context.Request.GetArgument(1)!);
        var stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        if (await ticks.TryClaimAsync(context.TargetId, name, tick, context.SourceContext!.Address.SiloAddress!, stopping))
        {
            await context.Invoke();
        }
        else
        {
            context.Response = Orleans.Serialization.Invocation.Response.Completed;
        }
    }

    // If a later call has registered another table, MultiDc knows none of the reminders.
    private static TickClaims? CreateClaims(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<MultiDcReminderTableOptions>>().Value;
        var membership = services.GetRequiredService<IClusterMembershipService>();
        return options.ClaimTicks && services.GetRequiredService<IReminderTable>() is MultiDcReminderTable
            ? new(
                new(services, options) { Reads = CallKind.Tick }, options.TakeoverDelay,
                services.GetRequiredService<ILocalSiloDetails>().ClusterId,
                silo => membership.CurrentSnapshot.Members.ContainsKey(silo), services.GetService<TimeProvider>() ?? TimeProvider.System,
                services.GetRequiredService<ProviderMetrics>(), services.GetRequiredService<ILogger<TickClaims>>())
            : null;
    }
}

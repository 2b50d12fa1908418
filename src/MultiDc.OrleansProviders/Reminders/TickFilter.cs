using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Lets a tick leave Orleans' reminder service only if this silo has claimed it. So a cluster that does not fire a reminder does not
/// activate its grain either. It asks for other services late, because they need the call filters.
/// </summary>
internal sealed class TickFilter(IServiceProvider services, OpenTicks open) : IOutgoingGrainCallFilter, IIncomingGrainCallFilter
{
    // If a later call has registered another table, MultiDc knows none of the reminders.
    private readonly Lazy<bool> claimsTicks = new(() =>
        services.GetRequiredService<IOptions<MultiDcReminderTableOptions>>().Value.ClaimTicks
        && services.GetRequiredService<IReminderTable>() is MultiDcReminderTable);

    private RemindableClasses Classes => field ??= services.GetRequiredService<RemindableClasses>();

    private TickDelivery Delivery => field ??= services.GetRequiredService<TickDelivery>();

    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.SourceContext is IReminderService && IsTick(context) && claimsTicks.Value ? FireAsync(context) : context.Invoke();

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (IsTick(context))
        {
            open.NoteArrival(context.TargetId, NameOf(context), StatusOf(context));
        }

        return context.Invoke();
    }

    private static bool IsTick(IGrainCallContext context) => context.Request.GetInterfaceType() == typeof(IRemindable);

    private static string NameOf(IGrainCallContext context) => (string)context.Request.GetArgument(0)!;

    private static TickStatus StatusOf(IGrainCallContext context) => (TickStatus)context.Request.GetArgument(1)!;

    private async Task FireAsync(IOutgoingGrainCallContext context)
    {
        var name = NameOf(context);
        var tick = StatusOf(context);
        var cancellation = context.Request.GetCancellationToken();
        if (Classes.Contains(context.TargetId.Type))
        {
            var self = context.SourceContext!.Address.SiloAddress!;
            await Delivery.FireAsync(context.TargetId, name, tick, self, SendAsync);
        }

        context.Response ??= Response.Completed;

        async Task SendAsync()
        {
            RelayedCall.RestoreToken(context.Request, cancellation);
            try
            {
                await context.Invoke();
            }
            catch (Exception) when (context.Response is not null)
            {
                // The grain has answered, and a later filter has thrown afterwards.
                open.NoteArrival(context.TargetId, name, tick);
                throw;
            }
        }
    }
}

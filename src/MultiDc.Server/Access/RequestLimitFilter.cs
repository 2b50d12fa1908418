using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>
/// Refuses calls to MultiDc's grains that exceed the <see cref="RequestLimits"/>, before permissions are checked or anything is logged.
/// MultiDc's client never sends such a call, but any Orleans client can.
/// </summary>
internal sealed class RequestLimitFilter : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        var request = context.Request;
        if (request.GetInterfaceType()?.Assembly != typeof(RequestLimits).Assembly)
        {
            return context.Invoke();
        }

        for (var i = 0; i < request.GetArgumentCount(); i++)
        {
            if (RequestLimits.DescribeProblem(request.GetArgument(i)) is { } problem)
            {
                context.Result = RefusalReplies.OfExceededLimit(context.InterfaceMethod.ReturnType, problem);
                return Task.CompletedTask;
            }
        }

        return context.Invoke();
    }
}

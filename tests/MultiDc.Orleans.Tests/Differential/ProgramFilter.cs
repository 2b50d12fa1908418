namespace MultiDc.OrleansApplications.Tests.Differential;

/// <summary>Refuses guests, and records each filter that a call passes together with the caller that it sees.</summary>
internal sealed class ProgramFilter : IIncomingGrainCallFilter, IOutgoingGrainCallFilter
{
    public const string RoleKey = "role";
    public const string PathKey = "path";
    public const string Guest = "guest";

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.InterfaceMethod.Name == nameof(IProgramGrain.DescribeContextAsync))
        {
            Append("out");
        }

        return context.Invoke();
    }

    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.InterfaceMethod.Name != nameof(IProgramGrain.DescribeContextAsync))
        {
            await context.Invoke();
            return;
        }

        if (RequestContext.Get(RoleKey) is Guest)
        {
            throw new UnauthorizedAccessException($"a guest called {context.TargetId}");
        }

        Append(context.SourceId is { } source && !source.IsClient() ? $"in from {source}" : "in from a client");
        await context.Invoke();
        context.Result = $"[{context.Result}]";
    }

    private static void Append(string step) => RequestContext.Set(PathKey, $"{RequestContext.Get(PathKey)}/{step}");
}

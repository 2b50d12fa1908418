using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Serves a silo whose application has no outgoing filter. Calls to its own global grains skip Orleans' costly chain of filters.
/// </summary>
internal sealed class ShortcutRuntime(OutgoingFilter filter, IGrainReferenceRuntime filtered, IGrainReferenceRuntime plain)
    : IGrainReferenceRuntime
{
    public ValueTask<T?> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        filter.IsNeededBy(reference.GrainId, request)
            ? filtered.InvokeMethodAsync<T>(reference, request, options)
            : CallDirectlyAsync<T>(reference, request, options);

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        filter.IsNeededBy(reference.GrainId, request)
            ? filtered.InvokeMethodAsync(reference, request, options)
            : CallDirectlyAsync(reference, request, options);

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        filtered.InvokeMethod(reference, request, options);

    public object Cast(IAddressable grain, Type interfaceType) => plain.Cast(grain, interfaceType);

    private async ValueTask<T?> CallDirectlyAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        var cancellation = request.GetCancellationToken();
        try
        {
            return await plain.InvokeMethodAsync<T>(reference, request, options);
        }
        catch (NotOwnerException refusal) when (refusal.Grain == reference.GrainId)
        {
            RelayedCall.RestoreToken(request, cancellation);
            return await filtered.InvokeMethodAsync<T>(reference, request, options);
        }
    }

    private async ValueTask CallDirectlyAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        var cancellation = request.GetCancellationToken();
        try
        {
            await plain.InvokeMethodAsync(reference, request, options);
        }
        catch (NotOwnerException refusal) when (refusal.Grain == reference.GrainId)
        {
            RelayedCall.RestoreToken(request, cancellation);
            await filtered.InvokeMethodAsync(reference, request, options);
        }
    }
}

using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.GrainReferences;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Serializers;

namespace MultiDc.Routing.OrleansInternals;

/// <summary>
/// Lets an Orleans client use a gateway through a translated port. The client asks a system target which grains exist, and addresses it by
/// the port that it has dialed, which the silo does not recognize. This sends such calls to the address from the silo's greeting instead.
/// </summary>
internal sealed class GreetedTargets(IServiceProvider services, GatewayGreeting greeting) : IGrainReferenceActivatorProvider
{
    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        activator = null;
        if (!grainType.IsSystemTarget())
        {
            return false;
        }

        foreach (var provider in services.GetServices<IGrainReferenceActivatorProvider>().Where(provider => provider != this))
        {
            if (provider.TryGet(grainType, interfaceType, out var plain))
            {
                activator = new Redirector(plain, services, greeting);
                return true;
            }
        }

        return false;
    }

    // Orleans keeps a reference across reconnections, so the silo is chosen for each call. A call filter would slow down all other calls.
    private sealed class Redirector(IGrainReferenceActivator plain, IServiceProvider services, GatewayGreeting greeting)
        : IGrainReferenceActivator, IGrainReferenceRuntime
    {
        private readonly IGrainReferenceRuntime runtime = services.GetRequiredService<IGrainReferenceRuntime>();

        public GrainReference CreateReference(GrainId grainId)
        {
            var model = plain.CreateReference(grainId);
            var shared = new GrainReferenceShared(
                grainId.Type, model.InterfaceType, model.InterfaceVersion, this, InvokeMethodOptions.None,
                services.GetRequiredService<CodecProvider>(), services.GetRequiredService<CopyContextPool>(), services);
            return (GrainReference)Activator.CreateInstance(model.GetType(), shared, grainId.Key)!;
        }

        public ValueTask<T?> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
            runtime.InvokeMethodAsync<T>(Redirect(reference), request, options);

        public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
            runtime.InvokeMethodAsync(Redirect(reference), request, options);

        public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
            runtime.InvokeMethod(Redirect(reference), request, options);

        public object Cast(IAddressable grain, Type interfaceType) => runtime.Cast(grain, interfaceType);

        private GrainReference Redirect(GrainReference reference) =>
            greeting.Silo is { } silo && SystemTargetGrainId.TryParse(reference.GrainId, out var target)
                ? plain.CreateReference(target.WithSiloAddress(silo).GrainId)
                : reference;
    }
}

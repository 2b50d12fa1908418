using System.Collections;
using System.Reflection;
using MultiDc.Client.OrleansInternals;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Changes what Orleans shows to the application's code about a call. The message itself stays as it is.</summary>
internal static class IncomingCalls
{
    public static readonly NamedPackage Core = new(OrleansRuntime.Core.Name);
    public static readonly NamedPackage Package = new(OrleansRuntime.Package.Name);

    private static readonly NamedType Invoker = Core.Declare("Orleans.Runtime.GrainMethodInvoker");
    private static readonly NamedMember InvokedRequest = Invoker.Value<IInvokable>("request");
    private static readonly NamedMember InvokedMessage = Invoker.Value<object>("message");
    private static readonly NamedType Message = Core.Declare(OrleansRuntime.Message.FullName);
    private static readonly NamedMember NewMessage = Message.Method(ConstructorInfo.ConstructorName);
    private static readonly NamedMember Sender = Message.Value<GrainId>("SendingGrain");
    private static readonly NamedMember Interface = Message.Value<GrainInterfaceType>("InterfaceType");
    private static readonly NamedType Interleaving = Package.Declare("Orleans.Runtime.GrainCanInterleave");
    private static readonly NamedMember Predicates = Interleaving.Value<IList>("MayInterleavePredicates");

    private static readonly NamedMember AskPredicate =
        Package.Declare("Orleans.Runtime.IMayInterleavePredicate").Method("Invoke", typeof(object), typeof(IInvokable));

    private static readonly NamedMember NewPredicate = Package.Declare("Orleans.Runtime.MayInterleaveStaticPredicate")
        .Method(ConstructorInfo.ConstructorName, typeof(Func<IInvokable, bool>));

    /// <summary>The remaining filters see this request, and Orleans invokes it.</summary>
    public static void ShowRequest(IIncomingGrainCallContext call, IInvokable request) => InvokedRequest.Set(call, request);

    /// <summary>The remaining filters see this source. The response and a cancellation still use the message's real sender.</summary>
    public static void ShowSource(IIncomingGrainCallContext call, GrainId source)
    {
        // The context reads nothing else from its message.
        var shown = NewMessage.Construct();
        Sender.Set(shown, source);
        Interface.Set(shown, call.InterfaceType);
        InvokedMessage.Set(call, shown);
    }

    /// <summary>Converts each request before the activation's <c>[MayInterleave]</c> predicate sees it.</summary>
    /// <remarks>The class must not be reentrant, because its activations would then share their predicates.</remarks>
    public static void ConvertForPredicates(IGrainContext activation, Func<IInvokable, IInvokable> convert)
    {
        var predicates = Predicates.Get<IList>(activation.GetComponent(Interleaving.Type));
        for (var i = 0; i < predicates.Count; i++)
        {
            var original = predicates[i];
            Func<IInvokable, bool> converting = request => (bool)AskPredicate.Invoke(original, activation.GrainInstance, convert(request))!;
            predicates[i] = NewPredicate.Construct(converting);
        }
    }
}

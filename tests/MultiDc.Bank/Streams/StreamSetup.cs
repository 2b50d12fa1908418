using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace MultiDc.Bank.Streams;

/// <summary>How the consumers of this process behave.</summary>
internal sealed class ConsumerSettings(bool checksTokens)
{
    public bool ChecksTokens => checksTokens;

    /// <summary>If true, no event of a waiting stream is handled in this process.</summary>
    public bool HoldsWaitingEvents { get; set; }
}

/// <summary>Turns the bank into the application of <c>multidc drill streams</c>.</summary>
internal static class StreamSetup
{
    public const string Provider = "events";

    // The stream namespaces.
    public const string Source = "source";
    public const string Chain = "chain";
    public const string Waiting = "waiting";

    public static void Add(ISiloBuilder silo, TextWriter events, bool checksTokens) => silo.AddMultiDcStreams(Provider).Services
        .AddSingleton(new EventFile(events)).AddSingleton(new ConsumerSettings(checksTokens));

    /// <summary>A silo without MultiDc streams refuses to start if a global grain has an implicit subscription.</summary>
    public static void RemoveConsumers(ISiloBuilder silo) => silo.Services.PostConfigure<GrainTypeOptions>(static types =>
    {
        types.Classes.RemoveWhere(IsConsumer);
        types.Interfaces.RemoveWhere(IsConsumer);
    });

    private static bool IsConsumer(Type type) => type.Namespace == typeof(StreamSetup).Namespace;
}

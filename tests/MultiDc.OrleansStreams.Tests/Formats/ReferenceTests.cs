using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Tests.Clusters;
using MultiDc.OrleansStreams.Tests.Hosting;
using Orleans.Storage;

namespace MultiDc.OrleansStreams.Tests.Formats;

/// <summary>Stream references and subscription handles in grain state.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class ReferenceTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    internal const string Newtonsoft = "newtonsoft";
    internal const string SystemText = "system-text";

    [Theory]
    [InlineData(Newtonsoft)]
    [InlineData(SystemText)]
    [InlineData("binary")]
    public void They_are_stored_as_in_the_golden_file_and_read_back(string format)
    {
        var serializer = SerializerOf(hosts.Default, format);
        var provider = hosts.Default.GetRequiredKeyedService<DurableStreamProvider>("events");
        var stream = new DurableStream<string>(provider, Examples.Orders.Id);

        var stored = serializer.Serialize(
            new ListenerState { Stream = stream, Handle = new DurableHandle<string>(stream, Examples.Id, true) });

        Golden.Check($"references-{format}-1.txt", Golden.TextOf(stored));
        var read = serializer.Deserialize<ListenerState>(stored)!;
        var handle = Assert.IsType<DurableHandle<string>>(read.Handle);
        Assert.Equal(stream, read.Stream);
        Assert.Equal(stream, handle.Stream);
        Assert.Same(provider, handle.Stream.Provider);
        Assert.Equal(Examples.Id, handle.HandleId);
        Assert.True(handle.IsImplicit);
        Assert.True(serializer.Deserialize<ListenerState>(serializer.Serialize(new ListenerState())) is { Stream: null, Handle: null });
    }

    internal static IGrainStorageSerializer SerializerOf(IServiceProvider services, string format) => format switch
    {
        Newtonsoft => ActivatorUtilities.CreateInstance<JsonGrainStorageSerializer>(services),
        SystemText => ActivatorUtilities.CreateInstance<SystemTextJsonGrainStorageSerializer>(services),
        _ => ActivatorUtilities.CreateInstance<OrleansGrainStorageSerializer>(services),
    };
}

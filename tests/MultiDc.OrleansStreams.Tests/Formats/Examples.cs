using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Formats;

/// <summary>The values in the golden files. Every optional member is set.</summary>
internal static class Examples
{
    public static readonly Guid Id = new("00112233-4455-6677-8899-aabbccddeeff");
    public static readonly StreamName Orders = StreamName.Of("events", StreamId.Create("orders", "ada"));
    public static readonly Subscriber Cart = new(Id, Subscriber.NameOf(GrainId.Create("cart", "a:b")), "eu", "filter");
    public static readonly StreamEvent Event = new([1, 2], [3], "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", Id);
}

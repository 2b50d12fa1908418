using System.Reflection;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Tests.Hosting;
using Orleans.Metadata;
using Orleans.Serialization;
using static MultiDc.OrleansStreams.Tests.Formats.Examples;

namespace MultiDc.OrleansStreams.Tests.Formats;

[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class WireFormatTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    [Fact]
    public void Messages_are_those_of_the_golden_file_and_are_read_back()
    {
        var serializer = hosts.Default.GetRequiredService<Serializer>();
        object[] messages =
        [
            new StreamRequest.Publish(Id, 1, [Event]),
            new StreamRequest.Subscribe(Cart, new(1, 2), new(3, 4)),
            new StreamRequest.Resume(Cart, new(1, 2), Id),
            new StreamRequest.Unsubscribe(Id),
            new StreamRequest.ListSubscribers(Cart.Consumer),
            new StreamRequest.Collect("{cart/ada}", "entry"),
            new StreamRequest.Wake(HaveSilosChanged: true),
            new StreamReply(ReplyStatus.Full, "detail") { IsPermanent = true, Epoch = 1, Cursor = new(2, 3), Subscribers = [Cart] },
            new Delivery(Orders.Text, Cart, 1, new(2, 3), [new(new(8, 9), Event)]) { LostThrough = new(4, 5), Parked = new(6, 7) },
            new DeliveryReply(DeliveryStatus.Failed, 2, "error"),
            new StreamReply(ReplyStatus.Full) { IsBacklogged = true },
            new Delivery(Orders.Text, Cart, 1, new(2, 3), []) { Parked = new(1, 2), ParkedLater = [new(2, 3)] },
            new DeliveryReply(DeliveryStatus.Failed) { IsUnreadable = true },
            new StreamRequest.Collect("{cart/ada}") { Revision = 7 },
        ];

        Golden.Check("messages-2.txt", [.. messages.Select(one => Golden.TextOf(serializer.SerializeToArray(one)))]);
        Assert.All(messages, one => Assert.Equivalent(one, serializer.Deserialize<object>(serializer.SerializeToArray(one)), strict: true));
    }

    [Fact]
    public void Aliases_interfaces_and_enum_values_are_those_of_the_golden_file()
    {
        var types = hosts.Default.GetRequiredService<GrainInterfaceTypeResolver>();
        Type[] interfaces = [typeof(IStreamGrain), typeof(IStreamExtension), typeof(IStreamObserver)];

        Golden.Check("names-1.txt",
        [
            .. typeof(Delivery).Assembly.GetTypes().SelectMany(AliasesOf).Order(StringComparer.Ordinal),
            .. interfaces.Select(one => $"{types.GetGrainInterfaceType(one)} {string.Join(' ', one.GetMethods().SelectMany(AliasesOf))}"),
            ValuesOf<ReplyStatus>(),
            ValuesOf<DeliveryStatus>(),
            ValuesOf<StreamRejectionReason>(),
        ]);
    }

    private static IEnumerable<string> AliasesOf(MemberInfo member) =>
        member.GetCustomAttributes<AliasAttribute>(inherit: false).Select(static one => one.Alias);

    private static string ValuesOf<T>()
        where T : struct, Enum => string.Join(' ', Enum.GetValues<T>().Select(static value => $"{value}={value:D}"));
}

using Orleans.Serialization;

namespace MultiDc.SignalR.Tests.Core;

/// <summary>If one of these fails, processes of different releases no longer understand each other.</summary>
[Trait("Check", "true")]
public sealed class FormatTests
{
    [Fact]
    public void A_page_has_the_bytes_of_the_golden_file()
    {
        var id = new Guid("00112233-4455-6677-8899-aabbccddeeff");
        var message = new Message(MessageKind.Invoke, "hub", ["name"])
        {
            Payloads = [new("json", [1, 2])], Excluded = ["other"], Group = "group", Request = "request",
        };
        var batch = new Batch(id, 7, [message])
        {
            AgeOfPrevious = TimeSpan.FromSeconds(1), Completed = 6, AgeOfLatest = TimeSpan.FromSeconds(2), Follows = true,
            Skipped = new(3, [4095]), Silent = [new(id, 9, TimeSpan.FromSeconds(3))], IsLast = true,
        };
        var page = new Page(new(id, 1), new(id, 2), [new(batch, TimeSpan.FromSeconds(4))]);
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();

        var bytes = services.GetRequiredService<Serializer>().SerializeToArray<object>(page);

        var (expected, actual) = (Repository.Read("tests/MultiDc.SignalR.Tests/Core/page-1.hex").Trim(), Convert.ToHexString(bytes));
        Assert.True(expected == actual, $"The format has changed: {actual}");
    }

    [Fact]
    public void Slots_and_kinds_keep_their_numbers()
    {
        Assert.Equal(3724, Slots.Of(MessageKind.Groups, "Shop.LiveHub", "auction-7"));
        Assert.Equal("All Groups Users Connections Join Leave Invoke Receipt Result", string.Join(' ', Enum.GetNames<MessageKind>()));
    }
}

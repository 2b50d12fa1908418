using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public sealed class AdmittedCallsTests
{
    [Fact]
    public async Task Only_a_call_that_has_reserved_its_memory_gets_a_body()
    {
        var received = new List<(long Number, int Bytes)>();
        byte[] sent = [.. Call(1, 100_000), .. Call(2, 1_000_000), .. Call(3, 10), .. Call(4, 100)[..^1]];
        var connection = new FrameConnection(new MemoryStream(sent), admit: static (_, bytes) => bytes < 1_000_000);

        await Assert.ThrowsAsync<IOException>(() => connection.RunAsync(frame => received.Add((frame.Number, frame.Body.Length)), default));

        Assert.Equal([(1, 100_000), (2, 0), (3, 10)], received);
    }

    private static byte[] Call(long number, int bytes)
    {
        var all = new byte[Frame.HeaderBytes + bytes];
        new Frame(FrameKind.Call, number, 0, new byte[bytes]).WriteHeader(all);
        return all;
    }
}

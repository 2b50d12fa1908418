using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public sealed class AdmittedCallsTests
{
    [Fact]
    public async Task Only_a_call_that_has_reserved_its_memory_gets_a_body()
    {
        var (reserved, received) = (0L, new List<(long Number, int Bytes, bool IsReserved)>());
        byte[] sent = [.. Call(1, 100_000), .. Call(2, 1_000_000), .. Call(3, 10), .. Call(4, 100)[..^1]];
        await using (var admitted = new RelayListener.AdmittedCalls(new MemoryStream(sent), TryReserve, bytes => reserved -= bytes))
        {
            await Assert.ThrowsAsync<IOException>(() => new FrameConnection(admitted).RunAsync(
                frame =>
                {
                    if (frame.Kind != FrameKind.Heartbeat)
                    {
                        var bytes = admitted.TakeReservation();
                        received.Add((frame.Number, frame.Body.Length, bytes > 0));
                        reserved -= bytes;
                    }
                },
                default));
        }

        Assert.Equal([(1, 100_000, true), (2, 0, false), (3, 10, true)], received);
        Assert.Equal(0, reserved);

        bool TryReserve(long bytes)
        {
            reserved += bytes < 1_000_000 ? bytes : 0;
            return bytes < 1_000_000;
        }
    }

    private static byte[] Call(long number, int bytes)
    {
        var all = new byte[Frame.HeaderBytes + bytes];
        new Frame(FrameKind.Call, number, 0, new byte[bytes]).WriteHeader(all);
        return all;
    }
}

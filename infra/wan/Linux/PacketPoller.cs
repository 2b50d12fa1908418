using System.Runtime.InteropServices;

namespace MultiDc.Wan.Linux;

/// <summary>
/// Waits for packets, a given time or a call to stop, whichever comes first. It is precise to about ten microseconds, and does not use the
/// processor meanwhile.
/// </summary>
internal sealed unsafe class PacketPoller : IDisposable
{
    private const int NonBlocking = 0x800, CloseOnExec = 0x80000;
    private const long NanosecondsPerSecond = 1_000_000_000;

    private readonly Libc.PollDescriptor[] descriptors;
    private readonly int wake;

    public PacketPoller(IEnumerable<TunDevice> devices)
    {
        wake = Libc.EventDescriptor(0, NonBlocking | CloseOnExec);
        if (wake < 0)
        {
            throw new IOException($"no event descriptor: {Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError())}");
        }

        descriptors = [.. devices.Select(static d => d.Descriptor).Append(wake).Select(static d => new Libc.PollDescriptor { Descriptor = d, Wanted = Libc.PollIn })];
    }

    /// <summary>Makes the kernel wake the calling thread as precisely as possible. By default it may be 50 microseconds late.</summary>
    public static void WakeThisThreadExactly() => _ = Libc.ProcessControl(Libc.PrSetTimerSlack, 1, 0, 0, 0);

    /// <summary>Waits.</summary>
    /// <param name="timeoutNanoseconds">The maximum time. Null: no limit.</param>
    /// <exception cref="IOException">A device no longer exists.</exception>
    public void Wait(long? timeoutNanoseconds)
    {
        var limit = timeoutNanoseconds is { } t ? new Libc.TimeSpecification { Seconds = t / NanosecondsPerSecond, Nanoseconds = t % NanosecondsPerSecond } : default;
        fixed (Libc.PollDescriptor* start = descriptors)
        {
            var count = Libc.Poll(start, (nuint)descriptors.Length, timeoutNanoseconds is null ? null : &limit, 0);
            if (count < 0 && Marshal.GetLastPInvokeError() != Libc.Interrupted)
            {
                throw new IOException($"waiting for packets failed: {Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError())}");
            }

            if (count <= 0)
            {
                // Clear the results of the last wait, so that they do not count for this one.
                foreach (ref var descriptor in descriptors.AsSpan())
                {
                    descriptor.Returned = 0;
                }
            }
        }

        if (Array.Exists(descriptors, static d => (d.Returned & (Libc.PollError | Libc.PollHangUp)) != 0))
        {
            throw new IOException("a TUN device is gone: its namespace or interface was deleted");
        }
    }

    /// <summary>True if the device with this index has a packet.</summary>
    public bool HasPacket(int device) => (descriptors[device].Returned & Libc.PollIn) != 0;

    /// <summary>Ends the current wait and all later ones. Can be called from any thread.</summary>
    public void Wake()
    {
        ulong one = 1;
        _ = Libc.Write(wake, (byte*)&one, sizeof(ulong));
    }

    public void Dispose() => Libc.Close(wake);
}

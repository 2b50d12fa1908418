using System.Runtime.InteropServices;
using System.Text;

namespace MultiDc.Wan.Linux;

/// <summary>
/// A TUN device. Reading from it returns the packets that the kernel routes into its interface. The kernel receives the packets that are
/// written to it.
/// </summary>
internal sealed unsafe class TunDevice : IDisposable
{
    private const string Path = "/dev/net/tun";
    private const int ReadWrite = 2, NonBlocking = 0x800, CloseOnExec = 0x80000;
    private const short Tun = 1, NoPacketInformation = 0x1000;
    private const int MaxNameBytes = 15;

    private TunDevice(int descriptor) => Descriptor = descriptor;

    public int Descriptor { get; }

    /// <summary>
    /// Opens the device of an interface in a network namespace. If the interface does not exist, this creates it, and it disappears with
    /// the device.
    /// </summary>
    /// <param name="networkNamespace">
    /// The file of the namespace, such as <c>/run/netns/dc1</c>. Null: the namespace of this process.
    /// </param>
    /// <param name="interfaceName">The name of the interface, at most 15 characters.</param>
    /// <exception cref="IOException">This is not permitted, or the namespace does not exist. The message is for operators.</exception>
    public static TunDevice Open(string? networkNamespace, string interfaceName)
    {
        TunDevice? device = null;
        IOException? problem = null;

        // A thread keeps its namespace. So use one that does nothing else and then ends.
        var thread = new Thread(() =>
        {
            try
            {
                if (networkNamespace is not null)
                {
                    Enter(networkNamespace);
                }

                device = Open(interfaceName);
            }
            catch (IOException exception)
            {
                problem = exception;
            }
        })
        {
            Name = $"open {interfaceName}",
        };
        thread.Start();
        thread.Join();
        return device ?? throw problem!;
    }

    /// <summary>Reads one packet. Returns 0 if there is none now.</summary>
    /// <exception cref="IOException">The device no longer exists.</exception>
    public int Read(Span<byte> buffer)
    {
        fixed (byte* start = buffer)
        {
            var count = Libc.Read(Descriptor, start, (nuint)buffer.Length);
            return count >= 0 ? (int)count
                : Marshal.GetLastPInvokeError() is Libc.TryAgain or Libc.Interrupted ? 0
                : throw Failed("a packet cannot be read");
        }
    }

    /// <summary>Writes one packet. Returns false if the kernel does not accept it, because the interface is down.</summary>
    public bool TryWrite(ReadOnlySpan<byte> packet)
    {
        fixed (byte* start = packet)
        {
            return Libc.Write(Descriptor, start, (nuint)packet.Length) == packet.Length;
        }
    }

    public void Dispose() => Libc.Close(Descriptor);

    private static void Enter(string networkNamespace)
    {
        var descriptor = Libc.Open(networkNamespace, CloseOnExec);
        if (descriptor < 0)
        {
            throw Failed($"network namespace {networkNamespace} cannot be opened");
        }

        try
        {
            if (Libc.SetNamespace(descriptor, Libc.CloneNewNet) != 0)
            {
                throw Failed($"network namespace {networkNamespace} cannot be entered");
            }
        }
        finally
        {
            _ = Libc.Close(descriptor);
        }
    }

    private static TunDevice Open(string interfaceName)
    {
        var name = Encoding.ASCII.GetBytes(interfaceName);
        if (name.Length is 0 or > MaxNameBytes)
        {
            throw new IOException($"'{interfaceName}' is no name of an interface: 1 to {MaxNameBytes} characters");
        }

        var descriptor = Libc.Open(Path, ReadWrite | NonBlocking | CloseOnExec);
        if (descriptor < 0)
        {
            throw Failed($"{Path} cannot be opened");
        }

        var request = new Libc.InterfaceRequest { Flags = Tun | NoPacketInformation };
        name.CopyTo(new Span<byte>(request.Name, name.Length));
        if (Libc.Control(descriptor, Libc.TunSetInterface, ref request) != 0)
        {
            var problem = Failed($"interface {interfaceName} cannot be had");
            _ = Libc.Close(descriptor);
            throw problem;
        }

        return new(descriptor);
    }

    private static IOException Failed(string what) => new($"{what}: {Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError())}");
}

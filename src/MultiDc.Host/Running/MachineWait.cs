using System.Net;
using System.Net.Sockets;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Running;

/// <summary>Waits for what a machine may get only some time after its start: its addresses, and the right time.</summary>
internal static class MachineWait
{
    /// <summary>Returns when this machine has an address. Other problems of its ports are found when they are opened.</summary>
    public static Task UntilAddressAsync(this StartWait wait, IPAddress address, string setting, CancellationToken cancellationToken) =>
        wait.UntilAsync(
            () => Task.FromResult(ListeningPort.Try(new(address, 0)) is { SocketErrorCode: SocketError.AddressNotAvailable }
                ? $"the address {address} ({setting}), which this machine does not have{HintAtBrackets(address)}" : null),
            $"this machine has the address {address} ({setting})", cancellationToken);

    /// <summary>Returns when the clock has reached the first day of the silo's certificate.</summary>
    public static Task UntilClockAsync(this StartWait wait, MultiDcOptions silo, TimeProvider time, CancellationToken cancellationToken) =>
        wait.UntilAsync(
            () => Task.FromResult(DescribeEarlyClock(silo, time.GetUtcNow())), "the clock has reached the certificate's start",
            cancellationToken);

    // "$(POD_IP):8600" expands to a valid IPv6 address whose last group was meant as the port.
    private static string HintAtBrackets(IPAddress address)
    {
        var text = address.ToString();
        var colon = text.LastIndexOf(':');
        if (colon < 0 || !text[(colon + 1)..].All(char.IsAsciiDigit) || !IPAddress.TryParse(text[..colon], out var shorter))
        {
            return "";
        }

        return $". If {text[(colon + 1)..]} is a port, put the address in brackets: [{shorter}]{text[colon..]}";
    }

    private static string? DescribeEarlyClock(MultiDcOptions silo, DateTimeOffset now)
    {
        if (silo.Tls is not { CaFile.Length: > 0, CertificateFile.Length: > 0 })
        {
            return null;
        }

        try
        {
            CertificateSet.Read(silo.Tls.Paths, CertificateDemand.OfSilo(), now);
            return null;
        }
        catch (CertificateFileException exception)
        {
            // The check of the settings reports all other faults.
            return exception.Fault == CertificateFault.NotYetValid ? $"the clock: {exception.Message}" : null;
        }
    }
}

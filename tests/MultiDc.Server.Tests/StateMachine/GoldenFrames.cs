using System.IO.Hashing;
using System.Text;
using MultiDc.Server.StateMachine.Zstandard;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Computes the verdicts that <c>Golden/frames.txt</c> pins.</summary>
internal static class GoldenFrames
{
    public const string Refused = "refused";

    /// <summary>The prefix dictionary of all golden frames.</summary>
    public static byte[] Prefix { get; } =
        Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(100, 40).Select(static at => $"line {at}: {at * at}\n")));

    /// <summary>The hash of the output, or <see cref="Refused"/>.</summary>
    public static string VerdictOn(ReadOnlySpan<byte> frame, int length)
    {
        var output = new byte[length];
        return FrameDecoder.TryDecode(frame, Prefix, output) ? $"{XxHash3.HashToUInt64(output):x16}" : Refused;
    }

    /// <summary>One hash of the verdicts on the frame with each single bit flipped, and cut off after each byte.</summary>
    public static string VerdictOnDamage(byte[] frame, int length)
    {
        var verdicts = new StringBuilder();
        for (var at = 0; at < frame.Length; at++)
        {
            verdicts.Append(VerdictOn(frame.AsSpan(0, at), length));
            for (var bit = 0; bit < 8; bit++)
            {
                byte[] damaged = [.. frame];
                damaged[at] ^= (byte)(1 << bit);
                verdicts.Append(VerdictOn(damaged, length));
            }
        }

        return $"{XxHash3.HashToUInt64(Encoding.ASCII.GetBytes(verdicts.ToString())):x16}";
    }
}

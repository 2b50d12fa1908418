using System.Runtime.InteropServices;
using System.Text;

namespace MultiDc.Host.Locking;

/// <summary>Strings with one character for each byte. Arguments, variables and paths need not be UTF-8, and stay as they are so.</summary>
internal static class RawText
{
    public static string Of(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    public static unsafe string At(nint address) =>
        Encoding.Latin1.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)address));

    /// <summary>Reads a list in which each element ends with a zero.</summary>
    public static string[] Split(byte[] list) => Encoding.Latin1.GetString(list).Split('\0')[..^1];

    public static string ToText(string raw) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw));

    public static byte[] Terminated(string raw) => Encoding.Latin1.GetBytes($"{raw}\0");
}

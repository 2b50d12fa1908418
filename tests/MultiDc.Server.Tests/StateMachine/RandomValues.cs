using System.Text;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Values, changes and damage that between them reach every kind of Zstandard block.</summary>
internal static class RandomValues
{
    public static byte[] NextValue(this Random random, int length)
    {
        var value = new byte[length];
        switch (random.Next(5))
        {
            case 0:
                random.NextBytes(value);
                break;
            case 1:
                Array.Fill(value, (byte)random.Next(256));
                break;
            case 2:
                var symbols = random.Next(2, 257);
                for (var at = 0; at < length; at++)
                {
                    value[at] = (byte)Math.Min(random.Next(symbols), random.Next(symbols));
                }

                break;
            default:
                var text = new StringBuilder();
                for (var line = 0; text.Length < length; line++)
                {
                    text.Append(FormattableString.Invariant($"{{\"$id\":{line},\"sku\":\"{random.GetHexString(random.Next(12))}\"}},"));
                }

                Encoding.ASCII.GetBytes(text.ToString(0, length), value);
                break;
        }

        return value;
    }

    /// <summary>Replaces some ranges by new bytes, or by other parts of the value.</summary>
    public static byte[] NextChange(this Random random, byte[] former)
    {
        var value = former.ToList();
        for (var edits = random.Next(1 << random.Next(1, 8)); edits > 0; edits--)
        {
            var at = random.Next(value.Count + 1);
            value.RemoveRange(at, Math.Min(value.Count - at, random.Next(20)));
            var length = random.Next(1 << random.Next(9));
            value.InsertRange(at, random.Next(3) == 0 ? former.Skip(random.Next(former.Length)).Take(length) : random.NextValue(length));
        }

        return [.. value];
    }

    public static byte[] NextDamage(this Random random, ReadOnlySpan<byte> intact)
    {
        List<byte> bytes = [.. intact];
        for (var edits = random.Next(1, 4); edits > 0 && bytes.Count > 0; edits--)
        {
            // The headers and tables are near the start.
            var at = random.Next(Math.Min(bytes.Count, 1 << random.Next(4, 16)));
            switch (random.Next(8))
            {
                case 0:
                    bytes.RemoveRange(at, random.Next(bytes.Count - at + 1));
                    break;
                case 1:
                    bytes.InsertRange(at, random.NextValue(random.Next(1, 9)));
                    break;
                case 2 or 3:
                    bytes[at] = (byte)random.Next(256);
                    break;
                default:
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    break;
            }
        }

        return [.. bytes];
    }
}

using System.Buffers.Text;
using System.Collections;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MultiDc.Client;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>Rows that follow from their numbers. The keys come in random order, and LZ4 cannot compress the values.</summary>
internal sealed record Rows(string Prefix, int Count, int ValueBytes)
{
    public byte[] KeyOf(int number) => Encoding.UTF8.GetBytes($"{Prefix}{(uint)Mix((ulong)number):x8}{number:x8}");

    public byte[] ValueOf(int number)
    {
        var words = new ulong[(ValueBytes / 10) + 1];
        for (var i = 0; i < words.Length; i++)
        {
            words[i] = Mix(((ulong)number << 32) + (ulong)i);
        }

        return Base64Url.EncodeToUtf8(MemoryMarshal.AsBytes(words.AsSpan()))[..ValueBytes];
    }

    public void WriteCsv(string path)
    {
        using var file = File.Create(path, 1 << 20);
        file.Write("key,value\n"u8);
        for (var number = 0; number < Count; number++)
        {
            file.Write([.. KeyOf(number), (byte)',', .. ValueOf(number), (byte)'\n']);
        }
    }

    /// <summary>A scan must find each row once, with its value, and nothing else.</summary>
    public async Task RequireAllAsync(IMultiDcClient client, string keyspace = SizedSystem.Keyspace)
    {
        var found = new BitArray(Count);
        await foreach (var entry in client.ScanAsync(keyspace, Encoding.UTF8.GetBytes(Prefix).AsMemory()))
        {
            var number = int.Parse(entry.Key.Span[^8..], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            if (number >= Count || found[number] || !entry.Value.Span.SequenceEqual(ValueOf(number)))
            {
                Assert.Fail($"violation: row {number} of {Prefix} was never written, came twice, or has another value");
            }

            found[number] = true;
        }

        Assert.True(found.HasAllSet(), $"violation: the scan has missed rows of {Prefix}");
    }

    // SplitMix64.
    private static ulong Mix(ulong seed)
    {
        var mixed = (seed + 1) * 0x9E3779B97F4A7C15;
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
        return mixed ^ (mixed >> 31);
    }
}

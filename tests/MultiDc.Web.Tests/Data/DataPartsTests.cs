using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Web.Console.Data;

namespace MultiDc.Web.Tests.Data;

/// <summary>The parts of the data browser that need no silo. Host.Tests has its routes.</summary>
public sealed class DataPartsTests
{
    [Theory]
    [InlineData("3C623E5C0A", "<b>\\\n", true)]
    [InlineData("61FFC3A45C", @"a\xFFä\x5C", false)]
    [InlineData("1B5B", @"\x1B[", false)]
    public void Bytes_are_text_or_escaped(string hex, string text, bool isText)
    {
        var shown = ShownBytes.Of(Convert.FromHexString(hex));
        Assert.Equal((hex, text, isText), (Convert.ToHexString(shown.Base64), shown.Text, shown.IsText));
    }

    [Fact]
    public void The_beginning_of_a_text_is_text()
    {
        var random = new Random(45);
        for (var i = 0; i < 2000; i++)
        {
            var (text, maxBytes) = (string.Concat(random.GetItems(["a", "ä", "€", "😀"], random.Next(12))), random.Next(30));
            var shown = ShownBytes.OfBeginning(Encoding.UTF8.GetBytes(text), maxBytes);
            Assert.True(shown.IsText);
            Assert.StartsWith(shown.Text, text, StringComparison.Ordinal);
            Assert.InRange(shown.Base64.Length, Math.Min(Encoding.UTF8.GetByteCount(text), maxBytes - 3), maxBytes);
        }
    }

    [Fact]
    public void A_key_lies_in_one_narrowed_prefix_if_it_is_wanted_and_allowed()
    {
        var random = new Random(45);
        for (var i = 0; i < 2000; i++)
        {
            var (wanted, key, allowed) = (Next(3), Next(6), new[] { Next(4), Next(4), Next(4) });
            Assert.Equal(
                key.AsSpan().StartsWith(wanted) && allowed.Any(one => key.AsSpan().StartsWith(one)) ? 1 : 0,
                KeyPrefixes.Narrow(wanted, allowed).Count(one => key.AsSpan().StartsWith(one)));
        }

        byte[] Next(int lengthLimit) => random.GetItems("a/"u8, random.Next(lengthLimit));
    }

    [Theory]
    [InlineData("order/42")]
    [InlineData("{order}/42")]
    [InlineData("{a}{b}")]
    public void A_lock_is_shown_by_its_name(string name)
    {
        Assert.Equal((name, null), Show(MultiDcLocks.KeyOf(name)));
        Assert.Equal((name, 3), Show($"{MultiDcLocks.SemaphoreKeyOf(name)}/3"));

        static (string, int?) Show(string key)
        {
            var shown = LockListing.Show(new(Encoding.UTF8.GetBytes(key), default, default, default, 1), null);
            return (shown.Name, shown.Place);
        }
    }

    [Fact]
    public void Changes_beyond_a_message_are_counted()
    {
        var buffer = new ChangeBuffer();
        var batch = new WatchBatch(default, new(7), [.. Enumerable.Repeat(new WatchEvent("k"u8.ToArray(), null, null), 30)], null!);
        buffer.Add(batch, default);
        buffer.Add(batch, default);
        Assert.True(buffer.Take() is { Changes.Count: ChangeBuffer.MaxChanges, Skipped: 10 });
        Assert.True(buffer.Take() is { Changes.Count: 0, Skipped: 0 });
    }

    [Fact]
    public async Task Readers_and_streams_are_bounded()
    {
        // A meter without a factory would show in the metrics of all other tests.
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var limits = new DataLimits(services.GetRequiredService<IMeterFactory>());
        var reads = Enumerable.Range(0, DataLimits.MaxReads + DataLimits.MaxWaitingReads).Select(_ => limits.EnterReadAsync(default))
            .ToArray();
        Assert.Equal(DataLimits.MaxReads, reads.Count(static read => read.IsCompleted));
        Assert.Equal(429, (await Assert.ThrowsAsync<DataProblemException>(() => limits.EnterReadAsync(default))).Status);
        foreach (var read in reads)
        {
            (await read).Dispose();
        }

        using (limits.EnterStream(4096))
        using (limits.EnterStream(4096))
        {
            Assert.Equal(429, Assert.Throws<DataProblemException>(() => limits.EnterStream(1)).Status);
        }

        Assert.Equal(DataLimits.MaxStreams, Enumerable.Range(0, DataLimits.MaxStreams).Select(_ => limits.EnterStream(1)).ToList().Count);
        Assert.Throws<DataProblemException>(() => limits.EnterStream(1));
    }

    [Fact]
    public async Task Visitors_share_an_examination_until_a_pause_after_its_end()
    {
        var doctor = new SlowDoctor();
        var shards = 8;
        var endpoint = new DoctorEndpoint(doctor, doctor, () => shards);
        var first = endpoint.GetAsync();
        doctor.Now += 2 * DoctorEndpoint.Pause;
        Assert.Same(first, endpoint.GetAsync());
        doctor.Done.SetResult();
        Assert.Equal(1, (await first).Whole.At);
        doctor.Now += DoctorEndpoint.Pause / 2;
        Assert.Equal(1, (await endpoint.GetAsync()).Whole.At);
        doctor.Now += DoctorEndpoint.Pause / 2;
        Assert.Equal(2, (await endpoint.GetAsync()).Whole.At);
        shards = 10_000;
        doctor.Now += TimeSpan.FromMinutes(9);
        Assert.Equal(2, (await endpoint.GetAsync()).Whole.At);
    }

    private sealed class SlowDoctor : TimeProvider, IDoctor
    {
        private int count;

        public TaskCompletionSource Done { get; } = new();

        public TimeSpan Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;

        public async Task<DoctorAnswers> ExamineAsync()
        {
            await Done.Task;
            var answer = new DoctorAnswer(++count, [], []);
            return new(answer, answer);
        }
    }
}

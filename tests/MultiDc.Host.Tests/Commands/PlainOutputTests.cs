using System.Text;
using MultiDc.Client;

namespace MultiDc.Host.Tests.Commands;

/// <summary>What is printed for people and pipes, when keys and values are not made for it.</summary>
public sealed class PlainOutputTests
{
    private readonly CommandRun command = new(new());

    [Fact]
    public async Task A_key_cannot_pass_for_two()
    {
        command.Client.Entries.Add(EntryOf("a\tx\nb", "1\u001b[2J\n"));
        command.Client.Entries.Add(EntryOf("c", "plain"));
        command.Client.Batches.Add(
            new(
                new("default", 3),
                new(5),
                [new("a\nb"u8.ToArray(), command.Client.Entries[0], null), new("d\ne"u8.ToArray(), null, null)],
                WatchToken.OfShard("default", 8, 3, new(5))));

        Assert.Equal("$'a\\tx\\nb'\t$'1\\x1b[2J\\n'\nc\tplain\n", (await command.RunAsync("scan")).Out.ReplaceLineEndings("\n"));
        Assert.Equal(
            "5\tput\t$'a\\nb'\t$'1\\x1b[2J\\n'\n5\tdelete\t$'d\\ne'\n",
            (await command.RunAsync("watch", "--prefix", "", "--limit", "2")).Out.ReplaceLineEndings("\n"));
        Assert.Equal("there is no key $'a\\nb'\n", (await command.RunAsync("get", "a\nb")).Error.ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task A_raw_value_has_the_bytes_that_were_put()
    {
        byte[] value = [0, 255, 13, 10, 195];
        command.Client.Read = new ReadServed(EntryOf("k", "") with { Value = value });
        Assert.Equal((0, "", ""), await command.RunAsync("get", "k", "--raw"));
        Assert.Equal(value, command.RawOut);
        Assert.Equal(2, (await command.RunAsync("get", "k", "--raw", "--json")).ExitCode);

        command.Client.Read = new ReadServed(null);
        Assert.Equal(1, (await command.RunAsync("get", "k", "--raw")).ExitCode);
        Assert.Empty(command.RawOut);
    }

    [Fact]
    public async Task Reading_a_slow_pipe_costs_nothing_of_the_time_out()
    {
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        command.Time = time;
        command.InputStream = new SlowStream(() => time.Advance(TimeSpan.FromMinutes(1)));
        await command.RunAsync("put", "k", "-");
        Assert.Equal(TimeSpan.FromSeconds(10), command.Client.Timeouts.Single());
    }

    [Fact]
    public async Task All_keys_with_a_prefix_are_deleted_after_a_yes()
    {
        command.Client.Entries.AddRange(Enumerable.Range(1, 1500).Select(static i => EntryOf($"p{i:0000}", "v")));
        var refused = await command.RunAsync("delete", "--prefix", "p");
        Assert.Equal(
            (
                2,
                "",
                "multidc: this deletes all keys that begin with 'p' from keyspace 'default' permanently: "
                + "give --yes if that is what you want\n"
            ),
            refused);
        Assert.Null(command.Topology);

        command.ErrorIsTerminal = true;
        command.Input = "no\n";
        var (exitCode, _, error) = await command.RunAsync("delete", "--prefix", "p");
        Assert.Equal(130, exitCode);
        Assert.StartsWith(
            "This permanently deletes 1500 keys that begin with 'p' from keyspace 'default'. Type yes to continue: ",
            error,
            StringComparison.Ordinal);
        Assert.DoesNotContain(command.Client.Asked, static asked => asked.StartsWith("delete", StringComparison.Ordinal));

        command.Input = "yes\n";
        command.Time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider { AutoAdvanceAmount = TimeSpan.FromSeconds(1) };
        var done = await command.RunAsync("delete", "--prefix", "p");
        Assert.Equal("1500 keys deleted\n", done.Out);
        Assert.Matches(@"\r[0-9]+ of 1500 keys deleted\r?\n$", done.Error);
        Assert.Equal(1500, command.Client.Asked.Distinct().Count(static asked => asked.StartsWith("delete", StringComparison.Ordinal)));

        command.ErrorIsTerminal = false;
        Assert.Equal((0, "{\"deleted\":1500}\n", ""), await command.RunAsync("delete", "--prefix", "p", "--yes", "--json"));
    }

    [Fact]
    public async Task Nothing_is_deleted_unasked_when_the_keys_cannot_be_counted()
    {
        command.Client.Entries.AddRange(Enumerable.Range(1, 3).Select(static i => EntryOf($"p{i}", "v")));
        command.Client.ScanEndsWith = new(RejectionReason.Unavailable, "no leader");
        command.ErrorIsTerminal = true;
        var (exitCode, output, error) = await command.RunAsync("delete", "--prefix", "p");
        Assert.Equal((5, "0 keys deleted\n"), (exitCode, output));
        Assert.Contains("no leader", error, StringComparison.Ordinal);
        Assert.DoesNotContain(command.Client.Asked, static asked => asked.StartsWith("delete", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(RejectionReason.Unavailable, 5)]
    [InlineData(null, 4)]
    public async Task The_first_key_that_is_not_deleted_ends_a_deletion(RejectionReason? reason, int expected)
    {
        command.Client.Entries.AddRange(Enumerable.Range(1, 1500).Select(static i => EntryOf($"p{i:0000}", "v")));
        command.Client.Write = key =>
            key == "p0002"
                ? reason is { } why
                    ? new Rejected(why, "because")
                    : new Unknown("because")
                : new Applied(new(1));
        var (exitCode, output, error) = await command.RunAsync("delete", "--prefix", "p", "--yes");
        Assert.Equal(expected, exitCode);
        Assert.Matches("^[0-9]+ keys? deleted\n$", output);
        Assert.Matches("^key 'p0002' was not deleted: .*because", error);

        // Of its page some may have been deleted before anybody knew; the next page is not begun.
        Assert.DoesNotContain(command.Client.Asked, static asked => asked.StartsWith("delete", StringComparison.Ordinal) && asked.EndsWith("p1001", StringComparison.Ordinal));
    }

    private static KeyValueEntry EntryOf(string key, string value) =>
        new(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), new(1), new(1), 1);

    /// <summary>Has one letter, which takes its time.</summary>
    private sealed class SlowStream(Action onRead) : MemoryStream([120])
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            onRead();
            return base.Read(buffer, offset, count);
        }
    }
}

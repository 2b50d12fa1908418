namespace MultiDc.Host.Tests.Commands;

/// <summary>Arguments that are no text.</summary>
public sealed class ArgumentTextTests
{
    [Fact]
    public async Task Half_an_emoji_is_refused_before_anything_is_done()
    {
        var command = new CommandRun(new());
        foreach (var arguments in new string[][] {
            ["put", "k\ud83d", "v"], ["put", "k", "v\ud83d"], ["get", "k\ud83d"], ["scan", "\ude00"], ["batch", "--then", "put k\ud83d v"],
            ["keyspace", "show", "k\ud83d"] })
        {
            var (exitCode, output, error) = await command.RunAsync(arguments);
            Assert.Equal((2, ""), (exitCode, output));
            Assert.Contains("half of a character", error, StringComparison.Ordinal);
        }

        Assert.Null(command.Topology);
        Assert.Equal(0, (await command.RunAsync("put", "k\ud83d\ude00", "v")).ExitCode);
    }

    [Fact]
    public async Task The_name_of_a_lock_must_be_text_also_after_the_dashes() =>
        Assert.Contains("argument 3:", (await new CommandRun(new()).RunAsync("lock", "--", "k\ud83d", "true")).Error);

    [Fact]
    public void Bytes_that_are_no_text_are_told_from_the_character_that_stands_for_them()
    {
        Assert.Null(ArgumentText.DescribeProblem(["put", "k\ufffd"], "multidc\0put\0k\ufffd\0"u8.ToArray()));
        Assert.Contains("argument 2, 'k\ufffd', is not valid UTF-8",
            ArgumentText.DescribeProblem(["put", "k\ufffd"], [.. "multidc\0put\0k"u8, 0xF0, 0x9F, 0])!);
        Assert.Null(ArgumentText.DescribeProblem(["put", "k\ufffd"], null));
    }
}

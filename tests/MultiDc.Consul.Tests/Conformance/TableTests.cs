namespace MultiDc.Consul.Tests.Conformance;

public sealed class TableTests
{
    public static TheoryData<string> Topics => [.. Table.Topics];

    [Theory, MemberData(nameof(Topics))]
    public async Task MultiDc_answers_as_the_table_says(string topic)
    {
        await using var memory = await MemoryGateway.StartAsync();
        await new Table(new MemoryTarget(memory)).RunAsync(topic);
    }

    [Fact]
    public void The_topics_have_all_rows_that_need_no_cluster() =>
        Assert.Equal(Enumerable.Range(1, 107).Except([103, 104]), Table.AllRows.Order());
}

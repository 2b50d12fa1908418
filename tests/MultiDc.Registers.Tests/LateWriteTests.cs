namespace MultiDc.Registers.Tests;

/// <summary>A write waits in the socket of a paused silo, and arrives long after its caller was told <see cref="Unknown"/>.</summary>
public sealed class LateWriteTests : IAsyncLifetime, IDisposable
{
    private readonly InMemoryMultiDc multiDc = new();
    private readonly ClientFaults faults = new();
    private readonly List<Func<Task<WriteResult>>> held = [];

    private MultiDcKeyspace Roles => multiDc.Client.Keyspace("roles");

    private WriteFault Hold => WriteFault.Custom(send =>
    {
        held.Add(send);
        return Task.FromResult<WriteResult>(new Unknown("the silo is paused"));
    });

    public Task InitializeAsync() => multiDc.Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("roles"));

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => multiDc.Dispose();

    [Theory]
    [InlineData("db-1", "db-1")]
    [InlineData(null, "none")]
    public async Task What_was_settled_stays(string? before, string settled)
    {
        await (before is null ? Task.CompletedTask : Roles.PutAsync("primary", before));
        faults.NextWrites(Hold);
        Assert.Equal(settled, await PromoteAsync(multiDc.CreateClient(faults).Keyspace("roles")));

        await Assert.Single(held)();
        Assert.Equal(settled, await Roles.GetStringAsync("primary"));
    }

    [Theory]
    [InlineData("db-1")]
    [InlineData(null)]
    public async Task A_write_that_arrives_while_it_is_settled_is_reported(string? before)
    {
        await (before is null ? Task.CompletedTask : Roles.PutAsync("primary", before));
        faults.NextWrites(Hold, WriteFault.Custom(async send =>
        {
            await Assert.Single(held)();
            return await send();
        }));
        Assert.Equal("db-3", await PromoteAsync(multiDc.CreateClient(faults).Keyspace("roles")));
        Assert.Equal("db-3", await Roles.GetStringAsync("primary"));
    }

    [Fact]
    public async Task Another_client_settles_both_a_write_and_the_first_attempt_to_settle_it()
    {
        faults.NextWrites(Hold, Hold);
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => PromoteAsync(multiDc.CreateClient(faults).Keyspace("roles")));
        await Roles.UpdateStringAsync("primary", static _ => "settled");

        Assert.Equal(2, (await Task.WhenAll(held.Select(static send => send()))).Length);
        Assert.Equal("settled", await Roles.GetStringAsync("primary"));
    }

    // CodeBlockTests of MultiDc.Server.Tests compares the region with docs/develop/keys.md.
    private static async Task<string> PromoteAsync(MultiDcKeyspace roles)
    {
        #region settle
        try
        {
            return await roles.UpdateStringAsync("primary", _ => "db-3");
        }
        catch (MultiDcOutcomeUnknownException)
        {
            // Keeps the value, and raises the revision. If this throws too, repeat it.
            return await roles.UpdateStringAsync("primary", primary => primary ?? "none");
        }
        #endregion
    }
}
